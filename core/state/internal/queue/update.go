package queue

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// Update changes the requests of jobs. Records that shared a spec share the
// changed one.
func (q *Queue) Update(c core.UpdateJobs) (core.Controlled, error) {
	if err := ValidateChanges(&c.Changes); err != nil {
		return core.Controlled{}, err
	}
	type original struct {
		spec    *core.JobSpec
		started bool // only the time limit of a pending job is completed from its partition
	}
	changed := map[original]*core.JobSpec{}
	defer func() { q.ancestors = nil }()
	return q.controlJobs(c.JobSelection, c.By, control{
		refuse: func(job *core.Job) error {
			if lifecycle.Requeuing(job, q.Level, q.Job) {
				return q.updateNext(job, &c, true)
			}
			return q.refuseUpdate(job, &c)
		},
		change: func(job *core.Job) bool {
			if lifecycle.Requeuing(job, q.Level, q.Job) {
				_ = q.updateNext(job, &c, false) // which was not refused
				if Updatable(job, &c, q.Level) != nil {
					return true
				}
			}
			key := original{job.Spec, (c.Running || c.Changes.Reservation != nil) && job.State != core.JobPending}
			spec := changed[key]
			if spec == nil {
				spec = Updated(&c, job.Spec)
				_ = q.admitUpdate(job, spec, &c) // which was not refused
				if job.State == core.JobPending {
					q.setBilling(spec)
				}
				changed[key] = spec
			}
			if job.State.Terminal() {
				q.EditJob(job.ID).Spec = spec
				return true
			}
			awaits := q.Dependencies.Initial(spec)
			job = q.EditJob(job.ID)
			q.Usage.SetSpec(job, spec)
			q.Reservations.EndWithReservation(job)
			if c.Changes.Dependencies != nil {
				if job.Awaits != nil && awaits == nil {
					q.Dependencies.NoteRelease(job)
				}
				job.Awaits = awaits
				q.ToReview = append(q.ToReview, job.ID)
			}
			if c.Changes.Begin != nil {
				lifecycle.EndBackoff(job)
			}
			if c.Changes.Dependencies != nil || c.Changes.Begin != nil {
				q.Dependencies.SetPendingReason(job)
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
	Set(&job.Priority, c.Priority)
}

// ValidateChanges refuses an update that is invalid for every job.
func ValidateChanges(c *core.JobChanges) error {
	if c.Empty() {
		return core.Refuse(core.Invalid, "update_empty")
	}
	if c.Priority != nil && *c.Priority == 0 {
		return core.Refuse(core.Invalid, "priority_invalid")
	}
	return nil
}

// OnlyAnnotates reports whether an update sets nothing but the admin comment, which is possible in every state.
func OnlyAnnotates(c *core.UpdateJobs) bool {
	return c.Size == nil && c.Changes.AdminComment != nil && c.Changes == core.JobChanges{AdminComment: c.Changes.AdminComment}
}

// Updatable returns why a record's state, or the caller's role, forbids an update.
func Updatable(job *core.Job, c *core.UpdateJobs, level uint32) error {
	switch {
	case OnlyAnnotates(c):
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

func (q *Queue) refuseUpdate(job *core.Job, c *core.UpdateJobs) error {
	if err := Updatable(job, c, q.Level); err != nil {
		return err
	}
	return q.refuseSpec(job, Updated(c, job.Spec), c)
}

// refuseSpec returns why an update may not give a record the next spec, or completes that.
func (q *Queue) refuseSpec(job *core.Job, next *core.JobSpec, c *core.UpdateJobs) error {
	q.Spend(db.CheckCost + db.ReadCost*int(min(ListExpansion(next.On()), core.MaxHosts))/namesPerRead)
	if err := next.ValidateAt(q.Level); err != nil {
		return err
	}
	if c.Changes.Dependencies != nil {
		if err := q.Dependencies.Validate(next); err != nil {
			return err
		}
		if q.closesCycle(job, c) {
			return core.Refuse(core.Conflict, "dependency_circular", job.DisplayID())
		}
	}
	return q.admitUpdate(job, next, c)
}

// namesPerRead is how many names of a host list are generated in the time of reading a record.
const namesPerRead = 2

// ListExpansion returns the number of names that validating one job generates.
func ListExpansion(terms *core.Terms) uint64 {
	n := core.CountHosts(terms.NodeList)
	if more := core.CountHosts(terms.Exclude); more > core.MaxHosts { // see core.CheckHosts
		n += more
	}
	return n
}

// closesCycle reports whether the new dependencies of an update are on a record, or on a job that waits for it.
func (q *Queue) closesCycle(job *core.Job, c *core.UpdateJobs) bool {
	list := c.Changes.Dependencies.List
	if !q.Has(feature.Backlog) {
		return q.Dependencies.LeadsTo(list, job, c, map[core.JobID]bool{})
	}
	if q.ancestors == nil { // the update changes none of them
		q.ancestors = q.Dependencies.AncestorsOf(list, q.Dependencies.MaxSearched())
		q.Spend(db.ReadCost * q.ancestors.Searched)
	}
	return q.ancestors.Include(job, c)
}

// Updated returns a copy of a spec with an update's changes and size.
func Updated(c *core.UpdateJobs, spec *core.JobSpec) *core.JobSpec {
	next := applied(&c.Changes, spec)
	if c.Changes.Name != nil {
		setLaunchName(next, spec, c.KeepsLaunchName)
	}
	if c.Size != nil {
		next.Resize(*c.Size)
		next.SetOmitted(next.From().Omitted & (core.OmittedRequeue | core.OmittedTime | core.OmittedReservationAccess))
	}
	return next
}

func setLaunchName(renamed, before *core.JobSpec, keeps bool) {
	origin := renamed.From()
	origin.LaunchName = ""
	if keeps && before.LaunchName() != renamed.Name {
		origin.LaunchName = before.LaunchName()
	}
	renamed.Origin = nil // as it is decoded, if it is empty
	if origin != (core.Origin{}) {
		renamed.Origin = &origin
	}
}

// applied returns a changed copy of a spec.
func applied(c *core.JobChanges, spec *core.JobSpec) *core.JobSpec {
	next := *spec
	Set(&next.Name, c.Name)
	Set(&next.Comment, c.Comment)
	Set(&next.TimeLimit, c.TimeLimit)
	Set(&next.Nice, c.Nice)
	Set(&next.Account, c.Account)
	Set(&next.QOS, c.QOS)
	Set(&next.Output, c.Output)
	Set(&next.Error, c.Error)
	if c.Size != (core.SizeChanges{}) {
		resize(&next, &c.Size)
	}
	if origin := next.From(); c.Requeue != nil {
		origin.Omitted &^= core.OmittedRequeue
		next.Requeue, next.NoRequeue, next.Origin = *c.Requeue, !*c.Requeue, &origin
	}
	if c.TimeLimit != nil {
		db.SetOmitted(&next, core.OmittedTime, false)
	}
	if c.Reservation != nil {
		db.SetOmitted(&next, core.OmittedReservation, false)
	}
	terms := *next.On()
	Set(&terms.MailTo, c.MailTo)
	Set(&terms.Groups, c.Groups)
	Set(&terms.AdminComment, c.AdminComment)
	if c.MinTimeSeconds != nil {
		terms.MinTime = time.Duration(*c.MinTimeSeconds) * time.Second
	}
	terms.EvenShares = terms.EvenShares || c.EvenShares
	Set(&terms.Constraint, c.Constraint)
	Set(&terms.NodeList, c.NodeList)
	Set(&terms.Exclude, c.Exclude)
	Set(&terms.Reservation, c.Reservation)
	if c.Partition != nil {
		next.Partition, terms.Partitions = core.SplitPartitions(*c.Partition)
	}
	Set(&terms.Begin, c.Begin)
	Set(&terms.End, c.End)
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

// Set copies a value unless it is nil.
func Set[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// UpdateWithState keeps the admission rules' state changes only if the update changes a job.
func (q *Queue) UpdateWithState(c core.UpdateJobs) (core.Controlled, error) {
	if err := q.Plugins.CheckStates(c.State); err != nil {
		return core.Controlled{}, err
	}
	done, err := q.Update(c)
	if err == nil && done.Changed > 0 {
		q.Plugins.WriteStates(c.State)
	}
	return done, err
}
