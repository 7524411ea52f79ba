package jobtables

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// Resume continues the tables of an automation that has missed events: it was inactive, or the state was restored.
func (k *Keeper) Resume(automation string) {
	for _, table := range db.JobTables.List(k.Txn, nil) {
		if table.Automation == automation {
			k.visit(db.ResumeTable, table)
		}
	}
}

// ReplaceForgotten gives another job to each entry whose active automation has not requeued the last one in time.
func (k *Keeper) ReplaceForgotten() {
	for _, table := range db.JobTables.List(k.Txn, nil) {
		k.visit(db.RepairTable, table)
	}
}

func taskOf(kind db.TaskKind, table *core.JobTable) db.Task {
	key := string(db.EntryKey(table.User, table.Automation))
	return db.Task{Kind: kind, Key: db.HashName(0, key), Name: key}
}

// visit does a task about a table as far as the entry has room, and leaves the rest to the backlog.
func (k *Keeper) visit(kind db.TaskKind, table *core.JobTable) {
	task := taskOf(kind, table)
	if k.Exhausted() || k.Continue(&task) {
		k.Schedule(task)
	}
}

// Continue is one step of a task about a table. It returns false if no entry is left.
func (k *Keeper) Continue(task *db.Task) bool {
	k.Spend(db.CheckCost)
	table := db.JobTables.Get(k.Txn, []byte(task.Name))
	if table == nil || (task.Kind != db.QueueTable && !db.IsActiveAutomation(k.Txn, table.Automation)) {
		return false
	}
	lost := k.nextLost(task, table)
	if len(lost) == 0 {
		return task.NextKey < uint64(len(table.Entries))
	}
	table = k.EditJobTable(table)
	for _, at := range lost {
		if entry := &table.Entries[at]; task.Kind == db.QueueTable {
			k.queueFirst(entry)
		} else {
			k.queueAgain(table, entry)
		}
	}
	return task.NextKey < uint64(len(table.Entries))
}

// nextLost advances a task over the entries that there is room for, and returns the positions of those that need a job.
func (k *Keeper) nextLost(task *db.Task, table *core.JobTable) (lost []int) {
	isNew := task.Kind == db.QueueTable || k.Task(new(taskOf(db.QueueTable, table)).ID()) != nil
	first, planned := task.NextKey, 0
	for ; task.NextKey < uint64(len(table.Entries)) && (task.NextKey == first || planned < k.Room()); task.NextKey++ {
		k.Spend(db.ReadCost)
		entry := &table.Entries[task.NextKey]
		job := k.Job(entry.Job)
		if task.Kind == db.ResumeTable && job != nil && awaitsTime(job) {
			k.Spend(db.CheckCost)
			k.askForTime(table, job.ID)
		}
		needsJob := job == nil || (task.Kind == db.ResumeTable && job.State.Terminal())
		isOfQueueTable := isNew && entry.Job == 0
		if needsJob && !entry.Disabled && isOfQueueTable == (task.Kind == db.QueueTable) {
			lost = append(lost, int(task.NextKey))
			planned += db.RecordCost * queue.Weight(&entry.Submission)
		}
	}
	return lost
}

func awaitsTime(job *core.Job) bool {
	return job.State == core.JobPending && job.Spec.On().Begin.Equal(core.UndecidedBegin())
}

// queueFirst submits the first job of an entry, and disables the entry if that is refused.
func (k *Keeper) queueFirst(entry *core.TableEntry) {
	jobs := []core.Submission{entry.Submission}
	ids, err := k.Queue.Enqueue(jobs, nil)
	entry.Disabled = err != nil
	if err == nil {
		entry.Job, entry.Submission = ids[0], jobs[0]
	}
}

// queueAgain is queueFirst for an entry whose job is lost. As in a requeue, no admission rule is called.
func (k *Keeper) queueAgain(table *core.JobTable, entry *core.TableEntry) {
	k.Queue.Withdraw(entry.Job, db.RequeuedByController)
	ids, err := k.Queue.Enqueue([]core.Submission{waiting(entry.Submission)}, nil)
	entry.Disabled = err != nil
	if err == nil {
		entry.Job = ids[0]
		k.askForTime(table, entry.Job)
	}
}

// waiting returns a submission without a begin time yet, and without its dependencies on jobs that may be forgotten.
func waiting(job core.Submission) core.Submission {
	terms := *job.Spec.On()
	terms.Begin, terms.AnyOf = core.UndecidedBegin(), false
	terms.Dependencies = slices.DeleteFunc(slices.Clone(terms.Dependencies), func(d core.Dependency) bool {
		return d.Kind != core.Singleton
	})
	if len(terms.Dependencies) == 0 {
		terms.Dependencies = nil
	}
	job.Spec.Terms = &terms
	return job
}

func (k *Keeper) askForTime(table *core.JobTable, id core.JobID) {
	k.Events = append(k.Events, core.AutomationEvent{
		Kind: core.EventRequeued, Slot: table.Automation, Tag: core.TagTableEntry, Job: id, Attempt: k.Job(id).Attempt,
	})
}

// SkipPastRuns precedes Merge. It keeps the saved entries whose time has come from running for that time, unless the
// present state shows that they still wait for it.
func (k *Keeper) SkipPastRuns(saved []*core.JobTable, present func(*core.Job) *core.Job) {
	for _, table := range saved {
		if !db.IsActiveAutomation(k.Txn, table.Automation) {
			continue
		}
		for _, entry := range table.Entries {
			job := k.Job(entry.Job)
			if job == nil || job.State != core.JobPending || job.Spec.On().Begin.After(k.At) {
				continue
			}
			spec, terms := *job.Spec, *job.Spec.On()
			terms.Begin, spec.Terms = core.UndecidedBegin(), &terms
			if now := present(job); now != nil && now.State == core.JobPending {
				terms.Begin = now.Spec.On().Begin
			}
			job = k.EditJob(job.ID)
			k.Jobs.Usage.SetSpec(job, &spec)
			k.Jobs.Dependencies.SetPendingReason(job)
		}
	}
	k.Flush()
}

// Merge completes a restore. A table is its user's data, so the present one replaces the saved one, and a saved one returns
// only for a user who has none.
func (k *Keeper) Merge(saved, present []*core.JobTable, foreign bool) {
	for _, table := range saved { // the restore's own ends of jobs may have disabled entries
		db.JobTables.Put(k.Txn, table)
	}
	for _, table := range present {
		var savedJobs []core.JobID
		if old := db.JobTables.Get(k.Txn, db.EntryKey(table.User, table.Automation)); old != nil {
			for _, entry := range old.Entries {
				savedJobs = append(savedJobs, entry.Job)
			}
		}
		table = db.CopyJobTable(table)
		for i := range table.Entries {
			entry := &table.Entries[i]
			at := slices.Index(savedJobs, entry.Job)
			if at < 0 || foreign || entry.Disabled {
				entry.Job = 0
			} else {
				savedJobs[at] = 0
			}
		}
		db.JobTables.Put(k.Txn, table)
		for _, id := range savedJobs {
			k.Queue.Withdraw(id, db.RequeuedByController)
		}
	}
	for _, table := range db.JobTables.List(k.Txn, nil) {
		k.visit(db.ResumeTable, table)
	}
	k.Flush()
}
