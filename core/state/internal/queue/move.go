package queue

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// Move takes news of another batch system's jobs, adopts jobs from it and returns jobs to it.
func (q *Queue) Move(c core.MoveJobs) (done core.Controlled) {
	note := func(err error) {
		if done.Errors = append(done.Errors, err); err == nil {
			done.Changed++
		}
		q.Flush()
	}
	q.Flush()
	if c.Lease > 0 {
		q.ImportLease = core.ImportLease{Until: q.At.Add(c.Lease), Cancels: c.Cancels}
	}
	if c.Expire && !q.ImportLease.Until.IsZero() && !q.ImportLease.Until.After(q.At) {
		q.expireExternal()
	}
	for _, x := range c.Report {
		if q.IsSkipped(x.ID) {
			q.reportExternal(x)
			done.Changed++
		}
	}
	for i := range c.Adopt {
		note(q.adopt(&c.Adopt[i]))
	}
	for _, x := range c.Return {
		note(q.returnJob(x))
	}
	return done
}

// reportExternal also counts the running elements of the other system against the limit of an adopted array.
func (q *Queue) reportExternal(x core.ExternalJob) {
	old := q.Dependencies.External(x.ID)
	x.Moved, x.SubmittedAt = old.Moved, old.SubmittedAt
	finished := func(index uint32) bool { return !x.Pending.Contains(index) && !x.Running.Contains(index) }
	x.Cancelled = db.IndexSetOf(slices.DeleteFunc(slices.Collect(old.Cancelled.All()), finished))
	q.putExternal(x)
	if master := q.Job(x.ID); master != nil && master.ArrayMaster() && !master.State.Terminal() {
		q.EditJob(x.ID).ArrayRunning += x.Running.Len() - old.Running.Len()
		q.Flush()
	}
}

// putExternal stores a record, and replaces its usage of limits.
func (q *Queue) putExternal(x core.ExternalJob) {
	for _, job := range db.ExternalHolders(q.Dependencies.External(x.ID)) {
		q.Usage.Release(append(q.Usage.TakesOf(job), q.Usage.QueuedOf(job)...))
	}
	for _, job := range db.ExternalHolders(&x) {
		q.Counter.Take(append(q.Usage.TakesOf(job), q.Usage.QueuedOf(job)...))
	}
	q.Dependencies.PutExternal(x)
}

// adopt queues a job as Submit does, under the ID that it has in the other system.
func (q *Queue) adopt(a *core.Adoption) error {
	x := a.Job
	if old := q.Dependencies.External(x.ID); !old.Moved.Empty() && old.SubmittedAt.Equal(x.SubmittedAt) && old.Moved.String() == x.Moved.String() {
		return nil
	}
	if err := q.admitAdoption(a); err != nil {
		return err
	}
	next := q.NextJob
	q.NextJob = x.ID
	for i := range a.Parts {
		x.ID = q.NextJob
		q.putExternal(x)
		a.Parts[i].Spec.Hold = false
		job := q.Job(q.enqueue(&a.Parts[i]))
		job.SubmittedAt = x.SubmittedAt
		job.SetPause(core.Pause{Released: db.Earlier(cmp.Or(a.AgeFrom, q.At), q.At)})
		if job.ArrayMaster() {
			job.ArrayPending, job.ArrayRunning = x.Moved, x.Running.Len()
			q.Payload(job.ID).Unfinished = db.Elements(job)
		}
		q.setHold(job, a.Held)
	}
	q.NextJob = next
	for _, element := range a.Holds {
		if q.Job(x.ID).ArrayPending.Contains(element.Index) {
			q.setHold(q.TakeElement(x.ID, element.Index), element.Held)
		}
	}
	return nil
}

func (q *Queue) setHold(job *core.Job, held core.Hold) {
	job.Held = core.NotHeld
	switch q.Dependencies.SetPendingReason(job); held {
	case core.HeldByUser:
		q.Jobs.Hold(job, held, job.Spec.User)
	case core.HeldByOperator:
		q.Jobs.Hold(job, held, db.RequeuedByController)
	}
}

// admitAdoption returns why a job cannot be adopted, or takes its place in the limits.
func (q *Queue) admitAdoption(a *core.Adoption) error {
	x := &a.Job
	if len(a.Parts) == 0 || len(a.Parts) != max(1, int(a.Parts[0].Spec.On().HetSize)) || x.Array != (a.Parts[0].Spec.Array != nil) ||
		x.Moved.Empty() || x.SubmittedAt.IsZero() {
		return core.Refuse(core.Invalid, "adoption_invalid", x.ID)
	}
	for i := range a.Parts {
		if id := x.ID + core.JobID(i); !q.IsSkipped(id) || !q.Dependencies.External(id).Moved.Empty() {
			return core.Refuse(core.Conflict, "job_id_unavailable", id)
		}
		for _, d := range a.Parts[i].Spec.On().Dependencies {
			if d.Kind != core.Singleton && !q.IsSkipped(d.On.ID) { // it would name an unrelated job
				return core.Refuse(core.Conflict, "dependency_invalid", d, core.Refuse(core.Conflict, "job_id_unavailable", d.On.ID))
			}
		}
	}
	if spec, whole := &a.Parts[0].Spec, a.Parts[0].Spec.Array; x.Array {
		spec.Array = &core.ArraySpec{Indices: x.Moved, Description: whole.Description} // only these count against limits
		defer func() { spec.Array = whole }()
	}
	if err := q.checkSubmissions(a.Parts); err != nil {
		return err
	}
	return q.admitAll(a.Parts)
}

// returnJob removes the records of an adopted job that have never started.
func (q *Queue) returnJob(x core.ExternalJob) error {
	jobs, err := q.Tables.Jobs.Resolve(core.JobRef{ID: x.ID})
	if err != nil {
		return err
	}
	components := max(1, jobs[0].Spec.On().HetSize)
	jobs = slices.DeleteFunc(jobs, func(job *core.Job) bool { return job.State != core.JobPending || job.Attempt > 0 })
	var count uint32
	for _, job := range jobs {
		count += db.Elements(job)
	}
	old := q.Dependencies.External(x.ID)
	if count == 0 || jobs[0].WholeID() != x.ID || count != components*(old.Moved.Len()-x.Moved.Len()) {
		return core.Refuse(core.Conflict, "return_outdated", x.ID)
	}
	for _, job := range jobs {
		q.Jobs.EndAttempt(q.EditJob(job.ID), lifecycle.Decided(core.JobCancelled, core.ReasonNone, core.Message{}))
	}
	events := len(q.Events)
	q.Flush()
	q.Events = q.Events[:events] // that end was only the way to remove them
	for _, job := range jobs {
		q.ForgetJob(q.Job(job.ID))
	}
	for range components {
		q.putExternal(x)
		x.ID++
	}
	return nil
}
