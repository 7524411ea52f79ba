package db

import (
	"iter"

	"github.com/rowelhq/rowel/core"
)

// TaskKind says what a Task does. The numbers are part of snapshots.
type TaskKind uint32

// The kinds of task. The comments say what Job and Key are.
const (
	NotifyWaiters      TaskKind = 1  // review the records under one Key of Job in the index Waiting
	NotifyAllWaiters   TaskKind = 2  // review all records that wait for Job
	NotifyCounterparts TaskKind = 3  // tell the arrays that follow the array Job of the end of its record Key
	ReviewJob          TaskKind = 4  // evaluate the dependencies of Job
	ReopenDependents   TaskKind = 5  // the result of the record Key was corrected, which dependencies name as Job
	ReassignQueue      TaskKind = 6  // give pending jobs the defaults of the present specification
	ReleaseQueue       TaskKind = 7  // end the delay after a rebuild, which was to last until the UnixNano Key
	RemoveAnnotations  TaskKind = 8  // remove the hints under the automation's Name, of which Key is a hash
	FinishCommands     TaskKind = 9  // apply the rest of an automation's Commands to the array Job
	WithdrawJobs       TaskKind = 10 // the jobs from Job to Key never start again; Name has withdrawn them
	QueueTable         TaskKind = 11 // submit the rest of a new job table; Name is its key, of which Key is a hash
	ResumeTable        TaskKind = 12 // likewise: continue a table whose automation has missed events
	RepairTable        TaskKind = 13 // likewise: replace the forgotten jobs of a table

	LastTaskKind = RepairTable
)

// Task is work that follows from a command, and is done in small steps. What an entry has no room for stays in the
// state, as the backlog. A task reads the state as it is at each step, so one that is scheduled twice is done once.
type Task struct {
	Kind TaskKind
	Job  core.JobID
	Key  uint64

	// Where its next step begins.
	NextKey uint64
	NextJob core.JobID

	Name     string
	Commands [][]byte // encoded; replaced, never modified

	Turn uint64 // the index of the entry that has stored it; the oldest is continued first
}

// ID returns the key of the task.
func (t *Task) ID() Triple { return Triple{uint64(t.Kind), uint64(t.Job), t.Key} }

// turn orders the stored tasks.
type turn struct {
	index uint64
	id    Triple
}

func (a turn) less(b turn) bool { return a.index < b.index || (a.index == b.index && a.id.less(b.id)) }

type taskTable struct {
	ByID   Tree[Triple, Task]
	byTurn Tree[turn, Task]
}

func newTaskTable() taskTable {
	return taskTable{newTree[Triple, Task](Triple.less), newTree[turn, Task](turn.less)}
}

func (t taskTable) copied() taskTable { return taskTable{t.ByID.copied(), t.byTurn.copied()} }

// Put adds a task that the table does not have.
func (t taskTable) Put(task *Task) {
	t.ByID.Set(task.ID(), task)
	t.byTurn.Set(turn{task.Turn, task.ID()}, task)
}

// Of yields the stored tasks of a kind that are about a job.
func (t taskTable) Of(kind TaskKind, job core.JobID) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		for id, task := range t.ByID.From(Triple{Major: uint64(kind), Middle: uint64(job)}) {
			if id.Major != uint64(kind) || id.Middle != uint64(job) || !yield(task) {
				return
			}
		}
	}
}

// OfKind yields the stored tasks of a kind.
func (t taskTable) OfKind(kind TaskKind) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		for id, task := range t.ByID.From(Triple{Major: uint64(kind)}) {
			if id.Major != uint64(kind) || !yield(task) {
				return
			}
		}
	}
}

// Tasks yields the unfinished tasks of a kind, of a view or of an entry.
type Tasks func(TaskKind) iter.Seq[*Task]

// agenda holds the tasks of one entry. They take turns, one step at a time.
type agenda struct {
	queue []*Task
	byID  map[Triple]*Task
	about map[Pair]int // how many there are of each kind and job
}

// Schedule has the entry do a task. One with the same ID starts again.
func (tx *Tx) Schedule(task Task) {
	a := &tx.agenda
	if known := a.byID[task.ID()]; known != nil {
		*known = task
		return
	}
	if a.byID == nil {
		a.byID, a.about = map[Triple]*Task{}, map[Pair]int{}
	}
	if stored := tx.Tables.Tasks.ByID.Remove(task.ID()); stored != nil {
		tx.Tables.Tasks.byTurn.Remove(turn{stored.Turn, stored.ID()})
		tx.Rehash(stored, nil)
	}
	tx.Spend(CheckCost)
	a.queue, a.byID[task.ID()] = append(a.queue, &task), &task
	a.about[Pair{uint64(task.Kind), uint64(task.Job)}]++
}

// NextTask takes the entry's next task, or returns nil. A caller that does not finish it passes it to Continue.
func (tx *Tx) NextTask() *Task {
	a := &tx.agenda
	if len(a.queue) == 0 {
		return nil
	}
	task := a.queue[0]
	a.queue = a.queue[1:]
	delete(a.byID, task.ID())
	a.about[Pair{uint64(task.Kind), uint64(task.Job)}]--
	return task
}

// Continue gives a task another turn, unless its step has scheduled it again.
func (tx *Tx) Continue(task *Task) {
	if a := &tx.agenda; a.byID[task.ID()] == nil {
		a.queue, a.byID[task.ID()] = append(a.queue, task), task
		a.about[Pair{uint64(task.Kind), uint64(task.Job)}]++
	}
}

// ScheduleOldest takes the oldest task out of the backlog, and reports whether there was one.
func (tx *Tx) ScheduleOldest() bool {
	for oldest := range Records(tx.Tables.Tasks.byTurn) {
		tx.Schedule(*oldest)
		return true
	}
	return false
}

// Task returns the unfinished task with an ID, or nil. The caller must not change it.
func (tx *Tx) Task(id Triple) *Task {
	if task := tx.agenda.byID[id]; task != nil {
		return task
	}
	return tx.Tables.Tasks.ByID.Get(id)
}

// HasTask reports whether a task of a kind about a job is unfinished.
func (tx *Tx) HasTask(kind TaskKind, job core.JobID) bool {
	for range tx.Tables.Tasks.Of(kind, job) {
		return true
	}
	return tx.agenda.about[Pair{uint64(kind), uint64(job)}] > 0
}

// TasksOfKind yields the unfinished tasks of a kind.
func (tx *Tx) TasksOfKind(kind TaskKind) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		for _, task := range tx.agenda.queue {
			if task.Kind == kind && !yield(task) {
				return
			}
		}
		tx.Tables.Tasks.OfKind(kind)(yield)
	}
}

// HasTasks reports whether any task is unfinished.
func (tx *Tx) HasTasks() bool { return len(tx.agenda.queue)+tx.Tables.Tasks.ByID.Items.Len() > 0 }

// StoreTasks moves the entry's unfinished tasks to the backlog.
func (tx *Tx) StoreTasks() {
	for task := tx.NextTask(); task != nil; task = tx.NextTask() {
		task.Turn = tx.Index
		tx.Tables.Tasks.Put(task)
		tx.Rehash(nil, task)
	}
}

// NextPending is a step of a task that visits the whole queue. It returns the next pending record, or nil at the end.
func (tx *Tx) NextPending(task *Task) *core.Job {
	for job := range tx.Tables.Jobs.UnfinishedFrom(uint64(task.NextJob)) {
		if job.State != core.JobPending {
			break
		}
		tx.Spend(CheckCost / 2)
		task.NextJob = job.ID + 1
		return job
	}
	return nil
}
