package queue

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// control is what a command does to each job of its selection.
type control struct {
	// refuse returns why nothing may be done to a record, without changing it.
	refuse func(*core.Job) error
	// change does it, to a record that is not refused, and returns whether it did.
	change func(*core.Job) bool
	// begin, if set, is called with the records of each reference before any is refused or changed.
	begin func(core.JobRef, []*core.Job)
	// whole, if set, reports whether a reference to this component alone is refused.
	whole func(*core.Job) bool
}

// controlJobs does something to a selection of jobs. Each reference stands by itself: one
// that does not exist, or is refused, stops no other. Without references, what would be
// refused is passed over.
func (q *Queue) controlJobs(s core.JobSelection, by string, do control) (core.Controlled, error) {
	if err := ValidateSelection(&s, by); err != nil {
		return core.Controlled{}, err
	}
	controlled := core.Controlled{Errors: make([]error, len(s.Refs))}
	passes := Matcher(&s.Filter)
	for i, ref := range s.Refs {
		changed, err := q.controlRef(&s, ref, by, passes, do)
		controlled.Errors[i] = err
		controlled.Changed += changed
	}
	if len(s.Refs) == 0 {
		q.Flush()
		for _, phase := range []db.Phase{db.PhasePending, db.PhaseAllocated} {
			for _, job := range slices.Collect(q.Tables.Jobs.In(phase)) {
				if q.Step(); Owns(q.Rules, q.Level, &s, by, job) && passes(job) && do.refuse(job) == nil {
					controlled.Changed += do.to(job)
				}
			}
		}
	}
	return controlled, nil
}

// ValidateSelection refuses a command without a requester, or with neither references nor a filter.
func ValidateSelection(s *core.JobSelection, by string) error {
	if by == "" {
		return core.Refuse(core.Invalid, "requester_missing")
	}
	if len(s.Refs) == 0 && s.Filter.Empty() {
		return core.Refuse(core.Invalid, "selection_empty")
	}
	return nil
}

// controlRef does it to the jobs that one reference names and the filter lets pass. Of
// an array it is enough that one record is not refused.
func (q *Queue) controlRef(s *core.JobSelection, ref core.JobRef, by string, passes func(*core.Job) bool, do control) (changed uint32, err error) {
	jobs, err := q.Referred(ref)
	if err != nil {
		return 0, err
	}
	if err := Owned(q.Rules, q.Level, s, by, jobs[0]); err != nil {
		return 0, err
	}
	if len(jobs) == 1 && jobs[0].HetLeader() != 0 && do.whole != nil && do.whole(jobs[0]) {
		return 0, refusePart(jobs[0])
	}
	if do.begin != nil {
		do.begin(ref, jobs)
	}
	done := false
	for _, job := range jobs {
		if q.Step(); !passes(job) {
			continue
		}
		if refused := do.refuse(job); refused != nil {
			if err == nil {
				err = refused
			}
			continue
		}
		if ref.Index != nil && job.ArrayMaster() && !job.State.Terminal() {
			job = q.TakeElement(job.ID, *ref.Index)
		}
		done = true
		changed += do.to(job)
	}
	if done {
		err = nil
	}
	return changed, err
}

// to changes a record and counts the jobs it stood for if it is not as before.
func (c control) to(job *core.Job) uint32 {
	n := db.Elements(job)
	if c.change(job) {
		return n
	}
	return 0
}

// Owns reports whether the requesting user may change a record.
func Owns(rules *cluster.Rules, level uint32, s *core.JobSelection, by string, job *core.Job) bool {
	if s.Owner == nil || job.Spec.BelongsTo(*s.Owner, by) {
		return true
	}
	return (level < feature.OwnerNames && *s.Owner == job.Spec.UID) || rules.Coordinates(by, job.Spec.Account)
}

// Owned returns why the record may not be changed by the requesting user, or nil.
func Owned(rules *cluster.Rules, level uint32, s *core.JobSelection, by string, job *core.Job) error {
	if Owns(rules, level, s, by, job) {
		return nil
	}
	whose := job.Spec.User
	if rules.Spec().Rights.OthersJobs != "" {
		whose = "somebody else"
	}
	return core.Refuse(core.Denied, "job_of_other_user", job.DisplayID(), whose)
}

// Matcher returns the test of a filter. Its time does not depend on the length of the filter's lists.
func Matcher(f *core.JobFilter) func(*core.Job) bool {
	if f.Empty() {
		return func(*core.Job) bool { return true }
	}
	user, name, partition, account := oneOf(f.Users), oneOf(f.Names), oneOf(f.Partitions), oneOf(f.Accounts)
	qos, reservation, node, state := oneOf(f.QOS), oneOf(f.Reservations), oneOf(f.Nodes), oneOf(f.States)
	onNode := func(p core.Placement) bool { return node(p.Node) }
	return func(job *core.Job) bool {
		return user(job.Spec.User) && name(job.Spec.Name) && account(job.Spec.Account) && qos(job.Spec.QOS) &&
			reservation(job.Spec.On().Reservation) && state(job.State) &&
			(len(f.Partitions) == 0 || slices.ContainsFunc(job.Spec.Partitions(), partition)) &&
			(len(f.Nodes) == 0 || slices.ContainsFunc(job.Placements, onNode))
	}
}

// oneOf returns the test for membership in a list. An empty list accepts every value.
func oneOf[T comparable](list []T) func(T) bool {
	set := make(map[T]bool, len(list))
	for _, value := range list {
		set[value] = true
	}
	return func(value T) bool { return len(list) == 0 || set[value] }
}

func always(*core.Job) bool { return true }

func refusePart(job *core.Job) error {
	return core.Refuse(core.Invalid, "component_not_alone", job.DisplayID(), job.HetLeader())
}
