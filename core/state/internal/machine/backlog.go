package machine

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// ContinueBacklog has the entry go on with stored tasks once it has done its own.
func (e *Entry) ContinueBacklog() { e.continuesBacklog = true }

// Settle does what follows from the entry so far, and what follows from that, as far as it has room. It leaves nothing
// staged.
func (e *Entry) Settle() {
	e.Flush()
	if !e.Has(feature.Backlog) {
		e.Dependencies.Settle()
		return
	}
	e.Dependencies.ScheduleReviews()
	for !e.Exhausted() {
		task := e.NextTask()
		if task == nil && e.continuesBacklog && e.ScheduleOldest() {
			task = e.NextTask()
		}
		if task == nil {
			return
		}
		if e.step(task) {
			e.Continue(task)
		}
		e.Flush()
		e.Dependencies.ScheduleReviews()
	}
}

// step does a little of a task, and reports whether more may be left.
func (e *Entry) step(task *db.Task) bool {
	switch task.Kind {
	case db.ReviewJob:
		e.Dependencies.Review(task.Job)
		return false
	case db.ReassignQueue:
		return e.Specs.ReassignNext(task)
	case db.ReleaseQueue:
		return e.Jobs.ReleaseNext(task)
	case db.RemoveAnnotations:
		return e.Automations.RemoveNextAnnotations(task)
	case db.FinishCommands:
		return e.Automations.FinishCommand(task)
	case db.WithdrawJobs:
		return e.Queue.WithdrawNext(task)
	case db.QueueTable, db.ResumeTable, db.RepairTable:
		return e.JobTables.Continue(task)
	}
	return e.Dependencies.VisitWaiter(task)
}

// Affects reports whether an unfinished task or request may change whether or how a pending job starts. The other tasks
// can only release a job, or end one that waits.
func (e *Entry) Affects(job *core.Job) bool {
	if queue.MayBeWithdrawn(e.TasksOfKind, &e.Tables, job) {
		return true
	}
	if !e.HasTasks() {
		return false
	}
	return e.HasTask(db.FinishCommands, job.PayloadID()) || e.Dependencies.AwaitsReopening(job) || e.Specs.AwaitsReassignment(job)
}
