package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// control is what a command does to each job of its selection.
type control struct {
	// refuse returns why nothing may be done to a record, without changing it.
	refuse func(*core.Job) error
	// change does it, to a record that is not refused, and returns whether it did.
	change func(*core.Job) bool
	// begin, if set, is called with the records of each reference before any is refused or changed.
	begin func([]*core.Job)
}

// controlJobs does something to a selection of jobs. Each reference stands by itself: one
// that does not exist, or is refused, stops no other. Without references, what would be
// refused is passed over.
func (e *entry) controlJobs(s core.JobSelection, by string, do control) (core.Controlled, error) {
	if err := validateSelection(&s, by); err != nil {
		return core.Controlled{}, err
	}
	controlled := core.Controlled{Errors: make([]error, len(s.Refs))}
	for i, ref := range s.Refs {
		changed, err := e.controlRef(&s, ref, by, do)
		controlled.Errors[i] = err
		controlled.Changed += changed
	}
	if len(s.Refs) == 0 {
		e.flush()
		for _, phase := range []phase{phaseWaiting, phaseAllocated} {
			for _, job := range slices.Collect(e.tables.jobs.in(phase)) {
				if e.owned(&s, by, job) == nil && passes(&s.Filter, job) && do.refuse(job) == nil {
					controlled.Changed += do.to(job)
				}
			}
		}
	}
	return controlled, nil
}

func validateSelection(s *core.JobSelection, by string) error {
	if by == "" {
		return core.Errorf(core.Invalid, "a job command must name the requesting user")
	}
	if len(s.Refs) == 0 && s.Filter.Empty() {
		return core.Errorf(core.Invalid, "no job or filter specified: refusing to select all jobs")
	}
	return nil
}

// controlRef does it to the jobs that one reference names and the filter lets pass. Of
// an array it is enough that one record is not refused.
func (e *entry) controlRef(s *core.JobSelection, ref core.JobRef, by string, do control) (changed uint32, err error) {
	jobs, err := e.referred(ref)
	if err != nil {
		return 0, err
	}
	if err := e.owned(s, by, jobs[0]); err != nil {
		return 0, err
	}
	if do.begin != nil {
		do.begin(jobs)
	}
	done := false
	for _, job := range jobs {
		if !passes(&s.Filter, job) {
			continue
		}
		if refused := do.refuse(job); refused != nil {
			if err == nil {
				err = refused
			}
			continue
		}
		if ref.Index != nil && job.ArrayMaster() && !job.State.Terminal() {
			job = e.takeElement(job.ID, *ref.Index)
		}
		done = true
		changed += do.to(job)
	}
	if done {
		err = nil
	}
	return changed, err
}

// referred returns the records that a reference names.
func (e *entry) referred(ref core.JobRef) ([]*core.Job, error) {
	if job := e.job(ref.ID); ref.Index == nil && job != nil && job.ArrayID != ref.ID {
		return []*core.Job{job}, nil // by far the most; needs no index, so no flush
	}
	e.flush()
	return e.tables.jobs.resolve(ref)
}

// to changes a record and counts the jobs it stood for if it is not as before.
func (c control) to(job *core.Job) uint32 {
	n := elements(job)
	if c.change(job) {
		return n
	}
	return 0
}

// owned returns why the record may not be touched by whoever asks, or nil.
func (h *head) owned(s *core.JobSelection, by string, job *core.Job) error {
	if s.Owner == nil || *s.Owner == job.Spec.UID || h.rules.Coordinates(by, job.Spec.Account) {
		return nil
	}
	whose := job.Spec.User
	if h.rules.Spec().Rights.OthersJobs != "" {
		whose = "somebody else"
	}
	return core.Errorf(core.Denied, "permission denied: job %s belongs to %s; changing it requires the operator role", job.DisplayID(), whose)
}

func passes(f *core.JobFilter, job *core.Job) bool {
	in := func(list []string, value string) bool { return len(list) == 0 || slices.Contains(list, value) }
	among := func(list, values []string) bool {
		return len(list) == 0 || slices.ContainsFunc(values, func(v string) bool { return slices.Contains(list, v) })
	}
	var nodes []string
	for _, placement := range job.Placements {
		nodes = append(nodes, placement.Node)
	}
	return in(f.Users, job.Spec.User) && in(f.Names, job.Spec.Name) && among(f.Partitions, job.Spec.Partitions()) &&
		in(f.Accounts, job.Spec.Account) && in(f.QOS, job.Spec.QOS) && in(f.Reservations, job.Spec.On().Reservation) &&
		among(f.Nodes, nodes) && (len(f.States) == 0 || slices.Contains(f.States, job.State))
}

func refuseNothing(*core.Job) error { return nil }
