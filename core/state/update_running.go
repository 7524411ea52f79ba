package state

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// updatableWhileRunning returns why an update cannot be applied to a job that has started.
func updatableWhileRunning(job *core.Job, c *core.UpdateJobs) error {
	others := c.Changes
	others.Name, others.Comment, others.AdminComment, others.Requeue, others.MailTo = nil, nil, nil, nil, nil
	changesLimit := c.Running && others.TimeLimit != nil && job.State != core.JobCompleting
	if changesLimit {
		others.TimeLimit, others.End = nil, nil
	}
	if !others.Empty() || c.Size != nil {
		changeable := "name, comment and time limit"
		if job.State == core.JobCompleting || c.Changes.TimeLimit != nil && !c.Running {
			changeable = "name and comment"
		}
		return core.Errorf(core.Conflict, "job %s is %s: only its %s can still be changed",
			job.DisplayID(), job.State, changeable)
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
		return core.Errorf(core.Denied,
			"permission denied: extending the time limit of running job %s requires the operator role", job.DisplayID())
	}
	deadline := next.Spec.On().End
	if end, limited := next.ExpectedEnd(); !deadline.IsZero() && (!limited || end.After(deadline)) {
		return core.Errorf(core.Conflict, "job %s would run past its deadline, %s: change the deadline in the same update",
			job.DisplayID(), deadline.UTC().Format(time.RFC3339))
	}
	return nil
}
