package dependencies

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// ScheduleReviews turns the records that are new, have started or have ended into tasks. Nothing may be staged.
func (r *Resolver) ScheduleReviews() {
	for _, id := range r.ToReview {
		if r.undecided(id) {
			r.Schedule(db.Task{Kind: db.ReviewJob, Job: id})
		}
	}
	for _, id := range r.StartedOrEnded {
		if on := r.Job(id); on != nil { // else it was returned to another system
			r.notify(on)
		}
	}
	r.ToReview, r.StartedOrEnded = r.ToReview[:0], r.StartedOrEnded[:0]
}

// notify schedules the reviews of those records whose answer the start or the end of another can change.
func (r *Resolver) notify(on *core.Job) {
	id, ended := on.PayloadID(), on.State.Terminal()
	if ended {
		r.notifyNamesakes(on)
	}
	if !r.Tables.Jobs.HasWaiters(id, db.ForStart, db.ForCounterparts) {
		return
	}
	switch {
	case ended && (on.ArrayID == 0 || on.ArrayMaster() || r.isOver(id)):
		r.notifyAll(id)
	case on.ArrayID == 0:
		r.notifyWaiters(id, db.ForStart)
	default:
		r.notifyOfElement(on)
	}
}

// notifyOfElement is notify for an element of an array that goes on.
func (r *Resolver) notifyOfElement(on *core.Job) {
	array, index := on.ArrayID, on.ArrayIndex
	r.notifyWaiters(array, db.ForStart.OfElement(index))
	if r.allBegun(array) {
		r.notifyWaiters(array, db.ForStart)
	}
	if !on.State.Terminal() {
		return
	}
	r.notifyWaiters(array, db.ForOutcome.OfElement(index))
	r.notifyWaiters(array, db.ForEnd.OfElement(index))
	r.notifyWaiters(array, db.ForCounterpart(index))
	if db.Failed(on) {
		r.notifyWaiters(array, db.ForOutcome)
	}
	if r.Tables.Jobs.HasWaiters(array, db.ForCounterparts, db.ForCounterparts) {
		r.Schedule(db.Task{Kind: db.NotifyCounterparts, Job: array, Key: uint64(on.ID), NextKey: uint64(db.ForCounterparts)})
	}
}

// notifyNamesakes has the first job reviewed that is left of a name and user, if it is a singleton.
func (r *Resolver) notifyNamesakes(ended *core.Job) {
	for first := range r.Tables.Jobs.OfName(ended) {
		r.notifyWaiters(first.WholeID(), db.ForNamesakes)
		return
	}
}

func (r *Resolver) notifyWaiters(on core.JobID, key db.WaitKey) {
	if r.Tables.Jobs.HasWaiters(on, key, key) {
		r.Schedule(db.Task{Kind: db.NotifyWaiters, Job: on, Key: uint64(key), NextKey: uint64(key)})
	}
}

func (r *Resolver) notifyAll(on core.JobID) {
	if r.Tables.Jobs.HasWaiters(on, db.ForStart, db.ForCounterparts) {
		r.Schedule(db.Task{Kind: db.NotifyAllWaiters, Job: on})
	}
}

// VisitWaiter is one step of a task about the records that wait for a job. It returns false if none is left.
// Nothing may be staged.
func (r *Resolver) VisitWaiter(task *db.Task) bool {
	key, job := r.nextWaiter(task)
	switch {
	case job == nil:
		return false
	case task.Kind == db.ReopenDependents:
		r.reopenAfter(job, task.Job, r.Job(core.JobID(task.Key)))
	case task.Kind == db.NotifyCounterparts:
		r.compareOne(job, r.Job(core.JobID(task.Key)))
	case key == db.ForCounterparts:
		r.compareAll(job.ID, task.Job)
		r.ToReview = append(r.ToReview, job.ID)
	default:
		r.Review(job.ID)
	}
	return true
}

func (r *Resolver) nextWaiter(task *db.Task) (db.WaitKey, *core.Job) {
	first, last := db.WaitKey(task.NextKey), db.WaitKey(task.NextKey)
	if task.Kind == db.NotifyAllWaiters {
		last = db.ForCounterparts
	}
	r.Spend(db.CheckCost / 2)
	for key, job := range r.Tables.Jobs.Waiters(task.Job, first, last, task.NextJob) {
		task.NextKey, task.NextJob = uint64(key), job.ID+1
		return key, job
	}
	return 0, nil
}

// IsAwaited reports whether the backlog may still read a finished record for one that waits.
func (r *Resolver) IsAwaited(job *core.Job) bool {
	if !r.HasTasks() {
		return false
	}
	return r.Tables.Jobs.HasWaiters(job.PayloadID(), db.ForStart, db.ForCounterparts) ||
		r.HasTask(db.ReopenDependents, job.ID) || r.HasTask(db.ReopenDependents, job.PayloadID())
}
