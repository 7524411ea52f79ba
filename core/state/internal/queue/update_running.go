package queue

import (
	"cmp"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// updatableWhileRunning returns why an update cannot be applied to a job that has started.
func updatableWhileRunning(job *core.Job, c *core.UpdateJobs, level uint32) error {
	others := c.Changes
	others.Name, others.Comment, others.AdminComment, others.Requeue, others.MailTo = nil, nil, nil, nil, nil
	changesLimit := c.Running && others.TimeLimit != nil && job.State != core.JobCompleting
	if changesLimit {
		others.TimeLimit, others.End = nil, nil
	}
	if others.Reservation != nil && job.State == core.JobRunning { // see CheckChange
		others.Reservation, others.Groups = nil, nil
	}
	if level >= feature.RepeatedValues && job.State == core.JobRunning {
		if p := others.Partition; p != nil && *p != "" && (*p == job.Spec.Partition || *p == job.Spec.On().Partitions) {
			others.Partition, others.Groups = nil, nil
		}
		if others.QOS != nil && *others.QOS == job.Spec.QOS {
			others.QOS = nil
		}
	}
	if !others.Empty() || c.Size != nil {
		changeable := "name, comment and time limit"
		if job.State == core.JobCompleting || c.Changes.TimeLimit != nil && !c.Running {
			changeable = "name and comment"
		}
		return core.Refuse(core.Conflict, "update_job_started", job.DisplayID(), job.State, changeable)
	}
	if !changesLimit {
		return nil
	}
	next := *job
	next.Spec = applied(&c.Changes, job.Spec)
	before, after := job.Spec.TimeLimit, next.Spec.TimeLimit
	if before == core.Unlimited || after != core.Unlimited && after <= before {
		return nil
	}
	if c.Owner != nil {
		return core.Refuse(core.Denied, "time_extension_denied", job.DisplayID())
	}
	deadline := next.Spec.On().End
	if end, limited := next.ExpectedEnd(); !deadline.IsZero() && (!limited || end.After(deadline)) {
		return core.Refuse(core.Conflict, "time_past_deadline", job.DisplayID(), deadline.UTC().Format(time.RFC3339))
	}
	return nil
}

// AsPending returns a copy of a requeuing job as it will be.
func AsPending(job *core.Job) *core.Job {
	next := *job
	next.State, next.Spec = core.JobPending, cmp.Or(job.Paused().Next.Spec, job.Spec)
	return &next
}

// editNext changes what waits for the next attempt of a record.
func (q *Queue) editNext(id core.JobID, change func(*core.NextAttempt)) {
	job := q.EditJob(id)
	pause := job.Paused()
	change(&pause.Next)
	job.SetPause(pause)
}

// updateNext applies an update to the next attempt of a requeuing job, or with dryRun only returns why it is refused.
func (q *Queue) updateNext(job *core.Job, c *core.UpdateJobs, dryRun bool) error {
	pending := AsPending(job)
	if err := Updatable(pending, c, q.Level); err != nil {
		return err
	}
	spec := Updated(c, pending.Spec)
	pending.Spec = job.Spec // by which the job is counted in limits
	if err := q.refuseSpec(pending, spec, c); err != nil || dryRun {
		return err
	}
	q.editNext(job.ID, func(next *core.NextAttempt) { next.Spec = spec })
	setPriority(q.EditJob(job.ID), spec, &c.Changes)
	return nil
}
