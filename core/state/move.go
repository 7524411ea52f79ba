package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// TryMove returns the result that a command would have, and changes nothing.
func (v *View) TryMove(c core.MoveJobs, at time.Time) core.Controlled {
	e := v.trial(at)
	defer e.txn.Abort()
	return e.moveJobs(c)
}

func (e *entry) moveJobs(c core.MoveJobs) (done core.Controlled) {
	note := func(err error) {
		if done.Errors = append(done.Errors, err); err == nil {
			done.Changed++
		}
		e.flush()
	}
	e.flush()
	for _, x := range c.Report {
		if e.isSkipped(x.ID) {
			e.reportExternal(x)
			done.Changed++
		}
	}
	for i := range c.Adopt {
		note(e.adopt(&c.Adopt[i]))
	}
	for _, x := range c.Return {
		note(e.handBack(x))
	}
	return done
}

// reportExternal also counts the running elements of the other system against the limit of an adopted array.
func (e *entry) reportExternal(x core.ExternalJob) {
	old := e.external(x.ID)
	x.Moved, x.SubmittedAt = old.Moved, old.SubmittedAt
	e.putExternal(x)
	if master := e.job(x.ID); master != nil && master.ArrayMaster() && !master.State.Terminal() {
		e.editJob(x.ID).ArrayRunning += x.Running.Len() - old.Running.Len()
		e.flush()
	}
}

// adopt queues a job as submitJobs does, under the ID that it has in the other system.
func (e *entry) adopt(a *core.Adoption) error {
	x := a.Job
	if old := e.external(x.ID); !old.Moved.Empty() && old.SubmittedAt.Equal(x.SubmittedAt) && old.Moved.String() == x.Moved.String() {
		return nil
	}
	if err := e.admitAdoption(a); err != nil {
		return err
	}
	next := e.nextJob
	e.nextJob = x.ID
	for i := range a.Parts {
		x.ID = e.nextJob
		e.putExternal(x)
		a.Parts[i].Spec.Hold = false
		job := e.job(e.queue(&a.Parts[i]))
		job.SubmittedAt = x.SubmittedAt
		job.SetPause(core.Pause{Released: earlier(cmp.Or(a.AgeFrom, e.at), e.at)})
		if job.ArrayMaster() {
			job.ArrayPending, job.ArrayRunning = x.Moved, x.Running.Len()
			e.payload(job.ID).unfinished = elements(job)
		}
		e.setHold(job, a.Held)
	}
	e.nextJob = next
	for _, element := range a.Holds {
		if e.job(x.ID).ArrayPending.Contains(element.Index) {
			e.setHold(e.takeElement(x.ID, element.Index), element.Held)
		}
	}
	return nil
}

func (e *entry) setHold(job *core.Job, held core.Hold) {
	job.Held = core.NotHeld
	switch e.tell(job); held {
	case core.HeldByUser:
		e.hold(job, held, job.Spec.User)
	case core.HeldByOperator:
		e.hold(job, held, requeuedByController)
	}
}

// admitAdoption returns why a job cannot be adopted, or takes its place in the limits.
func (e *entry) admitAdoption(a *core.Adoption) error {
	x := &a.Job
	if len(a.Parts) == 0 || len(a.Parts) != max(1, int(a.Parts[0].Spec.On().HetSize)) || x.Array != (a.Parts[0].Spec.Array != nil) ||
		x.Moved.Empty() || x.SubmittedAt.IsZero() {
		return core.Refuse(core.Invalid, "adoption_invalid", x.ID)
	}
	for i := range a.Parts {
		if id := x.ID + core.JobID(i); !e.isSkipped(id) || !e.external(id).Moved.Empty() {
			return core.Refuse(core.Conflict, "job_id_unavailable", id)
		}
		for _, d := range a.Parts[i].Spec.On().Dependencies {
			if d.Kind != core.Singleton && !e.isSkipped(d.On.ID) { // it would name an unrelated job
				return core.Refuse(core.Conflict, "dependency_invalid", d, core.Refuse(core.Conflict, "job_id_unavailable", d.On.ID))
			}
		}
	}
	if spec, whole := &a.Parts[0].Spec, a.Parts[0].Spec.Array; x.Array {
		spec.Array = &core.ArraySpec{Indices: x.Moved, Description: whole.Description} // only these count against limits
		defer func() { spec.Array = whole }()
	}
	if err := e.checkSubmissions(a.Parts); err != nil {
		return err
	}
	return e.enroll(a.Parts)
}

// handBack removes the records of an adopted job that have never started.
func (e *entry) handBack(x core.ExternalJob) error {
	jobs, err := e.tables.jobs.resolve(core.JobRef{ID: x.ID})
	if err != nil {
		return err
	}
	components := max(1, jobs[0].Spec.On().HetSize)
	jobs = slices.DeleteFunc(jobs, func(job *core.Job) bool { return job.State != core.JobPending || job.Attempt > 0 })
	var count uint32
	for _, job := range jobs {
		count += elements(job)
	}
	old := e.external(x.ID)
	if count == 0 || jobs[0].WholeID() != x.ID || count != components*(old.Moved.Len()-x.Moved.Len()) {
		return core.Refuse(core.Conflict, "return_outdated", x.ID)
	}
	for _, job := range jobs {
		e.endAttempt(e.editJob(job.ID), decided(core.JobCancelled, core.ReasonNone, core.Message{}))
	}
	events := len(e.events)
	e.flush()
	e.events = e.events[:events] // that end was only the way to remove them
	for _, job := range jobs {
		e.forgetJob(e.job(job.ID))
	}
	for range components {
		e.putExternal(x)
		x.ID++
	}
	return nil
}
