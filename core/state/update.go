package state

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// updateJobs gives jobs what they ask for anew. Records that shared a spec share the
// changed one.
func (e *entry) updateJobs(c core.UpdateJobs) (core.Controlled, error) {
	if err := validateChanges(&c.Changes); err != nil {
		return core.Controlled{}, err
	}
	type original struct {
		spec    *core.JobSpec
		started bool // only the time limit of a pending job is completed from its partition
	}
	changed := map[original]*core.JobSpec{}
	return e.controlJobs(c.JobSelection, c.By, control{
		refuse: func(job *core.Job) error {
			if requeuing(job, e.level, e.job) {
				return e.updateNext(job, &c, true)
			}
			return e.refuseUpdate(job, &c)
		},
		change: func(job *core.Job) bool {
			if requeuing(job, e.level, e.job) {
				_ = e.updateNext(job, &c, false) // which was not refused
				if updatable(job, &c, e.level) != nil {
					return true
				}
			}
			key := original{job.Spec, (c.Running || c.Changes.Reservation != nil) && job.State != core.JobPending}
			spec := changed[key]
			if spec == nil {
				spec = updated(&c, job.Spec)
				_ = e.revise(job, spec, &c) // which was not refused
				changed[key] = spec
			}
			if job.State.Terminal() {
				e.editJob(job.ID).Spec = spec
				return true
			}
			awaits := e.awaits(spec)
			job = e.editJob(job.ID)
			e.respecify(job, spec)
			e.endWithReservation(job)
			if c.Changes.Dependencies != nil {
				if job.Awaits != nil && awaits == nil {
					e.noteRelease(job)
				}
				job.Awaits = awaits
				e.dependent = append(e.dependent, job.ID)
			}
			if c.Changes.Begin != nil {
				endBackoff(job)
			}
			if c.Changes.Dependencies != nil || c.Changes.Begin != nil {
				e.tell(job)
			}
			setPriority(job, spec, &c.Changes)
			return true
		},
	})
}

func setPriority(job *core.Job, spec *core.JobSpec, c *core.JobChanges) {
	if c.Nice != nil {
		job.Priority = spec.Priority()
	}
	set(&job.Priority, c.Priority)
}

func validateChanges(c *core.JobChanges) error {
	if c.Empty() {
		return core.Refuse(core.Invalid, "update_empty")
	}
	if c.Priority != nil && *c.Priority == 0 {
		return core.Refuse(core.Invalid, "priority_invalid")
	}
	return nil
}

// onlyAnnotates reports whether an update sets nothing but the admin comment, which is possible in every state.
func onlyAnnotates(c *core.UpdateJobs) bool {
	return c.Size == nil && c.Changes.AdminComment != nil && c.Changes == core.JobChanges{AdminComment: c.Changes.AdminComment}
}

// updatable returns why a record's state, or the caller's role, forbids an update.
func updatable(job *core.Job, c *core.UpdateJobs, level uint32) error {
	switch {
	case onlyAnnotates(c):
	case job.State.Terminal():
		return core.Refuse(core.Conflict, "update_job_finished", job.DisplayID(), job.State)
	case job.State != core.JobPending:
		return updatableWhileRunning(job, c, level)
	case c.Changes.MaxAtOnce != nil && !job.ArrayMaster():
		return core.Refuse(core.Conflict, "array_limit_fixed", job.DisplayID())
	case c.Changes.Priority != nil && *c.Changes.Priority > job.Priority && c.Owner != nil:
		return core.Refuse(core.Denied, "priority_raise_denied", job.DisplayID(), job.Priority)
	}
	return nil
}

func (e *entry) refuseUpdate(job *core.Job, c *core.UpdateJobs) error {
	if err := updatable(job, c, e.level); err != nil {
		return err
	}
	return e.refuseSpec(job, updated(c, job.Spec), c)
}

// refuseSpec returns why an update may not give a record the next spec, or completes that.
func (e *entry) refuseSpec(job *core.Job, next *core.JobSpec, c *core.UpdateJobs) error {
	if err := next.ValidateAt(e.level); err != nil {
		return err
	}
	if c.Changes.Dependencies != nil {
		if err := e.awaitable(next); err != nil {
			return err
		}
		if e.leadsTo(next.On().Dependencies, job, c, map[core.JobID]bool{}) {
			return core.Refuse(core.Conflict, "dependency_circular", job.DisplayID())
		}
	}
	return e.revise(job, next, c)
}

// leadsTo reports whether one of the dependencies is on a job, or on one that waits for it.
func (e *entry) leadsTo(list []core.Dependency, job *core.Job, c *core.UpdateJobs, seen map[core.JobID]bool) bool {
	for _, d := range list {
		if e.isUpdated(d.On, job, c) {
			return true
		}
		on := e.job(d.On.ID)
		if d.On.Index != nil && e.has(feature.ElementDependencies) {
			on, _ = e.firstReferred(d.On) // nil if it is forgotten
		}
		if on == nil || on.Awaits == nil || seen[on.ID] {
			continue
		}
		seen[on.ID] = true
		if e.leadsTo(on.Spec.On().Dependencies, job, c, seen) {
			return true
		}
	}
	return false
}

// updated returns a copy of a spec with an update's changes and size.
func updated(c *core.UpdateJobs, spec *core.JobSpec) *core.JobSpec {
	next := applied(&c.Changes, spec)
	if c.Size != nil {
		next.Resize(*c.Size)
		next.SetOmitted(next.From().Omitted & (core.OmittedRequeue | core.OmittedTime | core.OmittedReservationAccess))
	}
	return next
}

// applied returns a changed copy of a spec.
func applied(c *core.JobChanges, spec *core.JobSpec) *core.JobSpec {
	next := *spec
	set(&next.Name, c.Name)
	set(&next.Comment, c.Comment)
	set(&next.TimeLimit, c.TimeLimit)
	set(&next.Nice, c.Nice)
	set(&next.Account, c.Account)
	set(&next.QOS, c.QOS)
	set(&next.Output, c.Output)
	set(&next.Error, c.Error)
	if c.Size != (core.SizeChanges{}) {
		resize(&next, &c.Size)
	}
	if origin := next.From(); c.Requeue != nil {
		origin.Omitted &^= core.OmittedRequeue
		next.Requeue, next.NoRequeue, next.Origin = *c.Requeue, !*c.Requeue, &origin
	}
	if c.TimeLimit != nil {
		mark(&next, core.OmittedTime, false)
	}
	if c.Reservation != nil {
		mark(&next, core.OmittedReservation, false)
	}
	terms := *next.On()
	set(&terms.MailTo, c.MailTo)
	set(&terms.Groups, c.Groups)
	set(&terms.AdminComment, c.AdminComment)
	if c.MinTimeSeconds != nil {
		terms.MinTime = time.Duration(*c.MinTimeSeconds) * time.Second
	}
	terms.EvenShares = terms.EvenShares || c.EvenShares
	set(&terms.Constraint, c.Constraint)
	set(&terms.NodeList, c.NodeList)
	set(&terms.Exclude, c.Exclude)
	set(&terms.Reservation, c.Reservation)
	if c.Partition != nil {
		next.Partition, terms.Partitions = core.SplitPartitions(*c.Partition)
	}
	set(&terms.Begin, c.Begin)
	set(&terms.End, c.End)
	if c.Dependencies != nil {
		terms.Dependencies, terms.AnyOf = c.Dependencies.List, c.Dependencies.AnyOf
	}
	if next.Terms != nil || !terms.Empty() {
		next.Terms = &terms
	}
	if c.MaxAtOnce != nil && next.Array != nil {
		array := *next.Array
		array.MaxAtOnce = *c.MaxAtOnce
		next.Array = &array
	}
	return &next
}

func set[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}
