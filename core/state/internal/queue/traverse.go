package queue

import (
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// control is what a command does to each job of its selection.
type control struct {
	// refuse returns why nothing may be done to a record, without changing it.
	refuse func(*core.Job) error
	// change does it, to a record that is not refused, and returns whether it did.
	change func(*core.Job) bool
	// begin, if set, is called for each reference before any of its records is refused or changed. It gets the first,
	// and whether any that leads a job is unfinished.
	begin func(ref core.JobRef, first *core.Job, active bool)
	// whole, if set, reports whether a reference to this component alone is refused.
	whole func(*core.Job) bool
	// ends says that change ends a pending record, so that many elements can share one.
	ends bool
	// revives says that change makes a finished record pending, so that each element of a shared one needs its own.
	revives bool
}

// traversal takes one command through the records of its selection, as far as the entry has room.
type traversal struct {
	*Queue
	control
	selection *core.JobSelection
	by        string
	passes    func(*core.Job) bool

	at    core.SelectionCursor
	begun bool // it has looked at a record; each command does at least that
	done  core.Controlled
}

// controlJobs does something to a selection of jobs. Each reference stands by itself: one
// that does not exist, or is refused, stops no other. Without references, what would be
// refused is passed over.
func (q *Queue) controlJobs(s core.JobSelection, by string, do control) (core.Controlled, error) {
	if err := ValidateSelection(&s, by); err != nil {
		return core.Controlled{}, err
	}
	t := &traversal{Queue: q, control: do, selection: &s, by: by, passes: Matcher(&s.Filter), at: s.From}
	t.done.Errors = make([]error, len(s.Refs))
	switch {
	case len(s.Refs) == 0:
		t.visitQueue()
	case !s.Elements.Empty():
		t.done.Errors[0] = t.visitElements(s.Refs[0].ID)
	default:
		t.visitRefs()
	}
	return t.done, nil
}

// stops reports whether the rest, from the present position on, is left to another command.
func (t *traversal) stops() bool {
	if t.begun && t.Exhausted() && t.done.Next == nil {
		t.done.Next = new(t.at)
		t.done.Next.Step = t.selection.From.Step + 1
	}
	t.begun = true
	return t.done.Next != nil
}

// How many records of an index are read at a time: few at first, because one may fill the entry. A change must not meet
// an open iteration.
const (
	firstPageSize = 4
	lastPageSize  = 256
)

// paged yields the records of an index from a place on. Below feature.Backlog it reads them all first.
func (t *traversal) paged(from uint64, records func(uint64) iter.Seq[*core.Job], placeOf func(*core.Job) uint64) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		pageSize := firstPageSize
		for page, more := []*core.Job(nil), true; more; page, pageSize = page[:0], min(2*pageSize, lastPageSize) {
			more = false
			for job := range records(from) {
				if len(page) == pageSize && t.Has(feature.Backlog) {
					from, more = placeOf(job), true
					break
				}
				page = append(page, job)
			}
			for _, job := range page {
				if !yield(job) {
					return
				}
			}
		}
	}
}

func (t *traversal) visitQueue() {
	t.Flush()
	if !t.Has(feature.Backlog) {
		for _, phase := range []db.Phase{db.PhasePending, db.PhaseAllocated} {
			for _, job := range slices.Collect(t.Tables.Jobs.In(phase)) {
				t.visitCandidate(job)
			}
		}
		return
	}
	for job := range t.paged(t.at.Key, t.Tables.Jobs.UnfinishedFrom, db.PlaceInQueue) {
		t.at.Key = db.PlaceInQueue(job)
		if t.stops() {
			return
		}
		t.visitCandidate(job)
	}
}

// visitCandidate changes a record that the filter has to match, and passes over one that is refused.
func (t *traversal) visitCandidate(job *core.Job) {
	t.Spend(db.ReadCost)
	isMatch := !job.State.Terminal() && Owns(t.Rules, t.Level, t.selection, t.by, job) && t.passes(job)
	if isMatch && t.check(job) == nil {
		t.apply(job)
	}
}

func (t *traversal) visitRefs() {
	for refs := t.selection.Refs; int(t.at.Ref) < len(refs) && !t.stops(); {
		err := t.visitRef(refs[t.at.Ref])
		if t.done.Next != nil {
			return
		}
		if !t.selection.Candidates {
			t.done.Errors[t.at.Ref] = err
		}
		t.at = core.SelectionCursor{Ref: t.at.Ref + 1}
	}
}

// visitRef does it to the jobs that one reference names and the filter lets pass. Of
// an array it is enough that one record is not refused.
func (t *traversal) visitRef(ref core.JobRef) (refusal error) {
	t.Spend(db.CheckCost)
	named, err := t.recordsOf(ref)
	if err == nil && !t.selection.Candidates {
		err = t.beginRef(ref, &named)
	}
	if err != nil {
		return err
	}
	if earlier := t.Job(t.at.Refused); earlier != nil {
		refusal = t.refuse(earlier)
	}
	isFirst := true
	for job := range named.rest {
		if job.ArrayID != 0 && !isFirst { // the components of a job stay together
			t.at.Key = db.PlaceInArray(job)
			if t.stops() {
				return nil
			}
		}
		isFirst = false
		if t.selection.Candidates {
			t.visitCandidate(job)
		} else if err := t.visitRecord(ref, job); err != nil && refusal == nil {
			refusal, t.at.Refused = err, job.ID
		}
		if t.done.Next != nil { // within a shared record
			return nil
		}
	}
	if t.at.Accepted {
		return nil
	}
	return refusal
}

// records are those that a reference names.
type records struct {
	first  *core.Job
	rest   iter.Seq[*core.Job] // from the traversal's position on
	count  int
	active bool // one that leads a job is unfinished
}

func (t *traversal) recordsOf(ref core.JobRef) (records, error) {
	if ref.Index == nil && ref.Offset == nil && !db.NamesOnly(ref, t.Job(ref.ID)) {
		t.Flush()
		table := t.Tables.Jobs
		if summary := table.Array(ref.ID); summary.Records > 0 {
			first, err := table.ResolveFirst(ref)
			from := func(place uint64) iter.Seq[*core.Job] { return table.OfArrayFrom(ref.ID, place) }
			rest := t.paged(t.at.Key, from, db.PlaceInArray)
			return records{first: first, rest: rest, count: int(summary.Records), active: summary.Ended < summary.Records}, err
		}
	}
	jobs, err := t.Referred(ref)
	if err != nil {
		return records{}, err
	}
	isActive := func(job *core.Job) bool { return !job.State.Terminal() && job.Spec.On().HetOffset == 0 }
	return records{first: jobs[0], rest: slices.Values(jobs), count: len(jobs), active: slices.ContainsFunc(jobs, isActive)}, nil
}

// beginRef returns why a reference is refused as a whole.
func (t *traversal) beginRef(ref core.JobRef, named *records) error {
	if err := Owned(t.Rules, t.Level, t.selection, t.by, named.first); err != nil {
		return err
	}
	if named.count == 1 && named.first.HetLeader() != 0 && t.whole != nil && t.whole(named.first) {
		return refusePart(named.first)
	}
	if t.begin == nil {
		return nil
	}
	if t.at.Key == 0 && !t.at.Accepted {
		t.at.Active = named.active
	}
	t.begin(ref, named.first, t.at.Active)
	return nil
}

// visitRecord changes one record of a reference, or returns why it is refused.
func (t *traversal) visitRecord(ref core.JobRef, job *core.Job) error {
	t.Spend(db.ReadCost)
	if !t.passes(job) {
		return nil
	}
	if t.revives && job.ArrayMaster() && job.State.Terminal() && t.Has(feature.Backlog) {
		return t.visitEndedElements(ref, job)
	}
	if err := t.check(job); err != nil {
		return err
	}
	if ref.Index != nil && job.ArrayMaster() && !job.State.Terminal() {
		job = t.TakeElement(job.ID, *ref.Index)
	}
	t.at.Accepted = true
	t.apply(job)
	return nil
}

// check returns why a record is refused.
func (t *traversal) check(job *core.Job) error {
	t.Spend(db.CheckCost * db.Weight(job))
	err := t.refuse(job)
	if err != nil { // it names the record, with all its ranges
		t.Spend(db.ReadCost * db.Ranges(job))
	}
	return err
}

// apply changes a record, and counts the jobs that it stood for if it is not as before.
func (t *traversal) apply(job *core.Job) {
	n := db.Elements(job)
	if t.change(job) {
		t.done.Changed += n
	}
}
