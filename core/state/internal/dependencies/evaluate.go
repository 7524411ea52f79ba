package dependencies

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// outcome is what has become of a dependency.
type outcome uint8

const (
	open outcome = iota
	met
	never
)

// evaluate says what the present state of a record, or of its whole array, means for a
// dependency on it.
func (r *Resolver) evaluate(job *core.Job, a core.Awaited, on *core.Job) (core.Awaited, outcome) {
	all := wholeArray(a, on)
	if a.Kind == core.AfterCorr && job.ArrayID != 0 && on.ArrayID != 0 {
		if job.ArrayMaster() || !covers(on, job.ArrayIndex) {
			return a, r.evaluateUnmatched(job, on.ArrayID)
		}
		all = false
	}
	if db.Failed(on) {
		a = afterFailure(a)
	}
	over := on.State.Terminal()
	if all {
		over = r.isOver(on.ArrayID)
		if over && r.anyFailed(on.ArrayID) { // in this entry, and nobody has said so yet
			a = afterFailure(a)
		}
	}
	switch {
	case a.Kind == core.After:
		return r.evaluateStart(a, on, all)
	case a.Kind == unsatisfiable:
		return a, never
	case !over:
		return a, open
	case a.Kind == core.AfterNotOK:
		return a, never
	}
	return a, met
}

// unsatisfiable is the kind of a dependency on the success of what has failed.
const unsatisfiable = ""

// afterFailure takes a failure in: the state may have forgotten it when the last element of an
// array ends. Who waits for a failure then waits for the end alone.
func afterFailure(a core.Awaited) core.Awaited {
	switch a.Kind {
	case core.AfterOK, core.AfterCorr:
		a.Kind = unsatisfiable
	case core.AfterNotOK:
		a.Kind = core.AfterAny
	}
	return a
}

// anyFailed reports whether an element of an array has failed.
func (r *Resolver) anyFailed(array core.JobID) bool {
	if !r.External(array).Failed.Empty() {
		return true
	}
	failed := func() bool { return r.Tables.Jobs.Array(array).Failed > 0 }
	if r.Has(feature.Backlog) {
		return failed()
	}
	return lazymap.Get(&r.failures, array, failed)
}

// isOver reports whether all elements of an array have ended.
func (r *Resolver) isOver(array core.JobID) bool {
	payload := r.Payload(array)
	return (payload == nil || payload.Unfinished == 0) && !r.External(array).Unfinished()
}

func (r *Resolver) evaluateStart(a core.Awaited, on *core.Job, all bool) (core.Awaited, outcome) {
	if !begun(on) || all && !r.allBegun(on.ArrayID) {
		return a, open
	}
	since := begunAt(on)
	if all && a.Delay > 0 && r.Has(feature.Backlog) {
		since = r.lastBegunAt(on.ArrayID)
	}
	if since.Add(a.Delay).After(r.At) {
		a.From = since.Add(a.Delay)
		return a, open
	}
	return a, met
}

func begunAt(job *core.Job) time.Time { return cmp.Or(job.StartedAt, job.EndedAt) }

// lastBegunAt returns when the last element of an array has started or was cancelled.
func (r *Resolver) lastBegunAt(array core.JobID) time.Time {
	return lazymap.Get(&r.lastStarts, array, func() (last time.Time) {
		for element := range r.Tables.Jobs.OfArray(array) {
			r.Spend(db.ReadCost)
			last = db.Later(last, begunAt(element))
		}
		return last
	})
}

// evaluateSingleton says whether earlier jobs of the same name and user are left.
func (r *Resolver) evaluateSingleton(job *core.Job) outcome {
	for first := range r.Tables.Jobs.OfName(job) {
		if first.WholeID() != job.WholeID() {
			return open
		}
		break
	}
	if r.precededExternally(job) {
		return open
	}
	return met
}

// begun reports whether a job has ever started, or never will.
func begun(job *core.Job) bool { return job.Attempt > 0 || job.State.Terminal() }

func (r *Resolver) allBegun(array core.JobID) bool {
	if r.Has(feature.Backlog) {
		return r.Tables.Jobs.Array(array).Waiting == 0 && r.External(array).Pending.Empty()
	}
	if master := r.Job(array); master != nil && !begun(master) {
		return false // by far the most
	}
	for element := range r.Tables.Jobs.OfArray(array) {
		if !begun(r.Job(element.ID)) {
			return false
		}
	}
	return r.External(array).Pending.Empty()
}

// wholeArray reports whether a dependency is on all of the array of a record.
func wholeArray(a core.Awaited, on *core.Job) bool { return a.On.Index == nil && on.ArrayID != 0 }

// covers reports whether a record of an array stands for an index.
func covers(job *core.Job, index uint32) bool {
	if job.ArrayMaster() {
		return job.ArrayPending.Contains(index)
	}
	return job.ArrayIndex == index
}

// ForgetFailures clears the cache of anyFailed, after a job that had ended is pending again.
func (r *Resolver) ForgetFailures() { r.failures = nil }

// evaluateUnmatched evaluates aftercorr for a record of which no element has a counterpart. As in Slurm, it acts as afterok on
// the whole array.
func (r *Resolver) evaluateUnmatched(job *core.Job, array core.JobID) outcome {
	if payload := r.Payload(array); !r.Has(feature.ElementDependencies) || payload != nil && payload.Unfinished > 0 {
		return open
	}
	if r.External(array).Unfinished() {
		return open
	}
	indices := slices.Values([]uint32{job.ArrayIndex})
	if job.ArrayMaster() {
		indices = job.ArrayPending.All()
	}
	for index := range indices {
		if _, err := r.firstOrExternal(core.JobRef{ID: array, Index: &index}); err == nil {
			return open // the end of that counterpart is still to be evaluated
		}
	}
	if r.anyFailed(array) {
		return never
	}
	return met
}
