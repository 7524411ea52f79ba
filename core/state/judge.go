package state

import "github.com/rowelhq/rowel/core"

// outcome is what has become of a dependency.
type outcome uint8

const (
	open outcome = iota
	met
	never
)

// judge says what the present state of a record, or of its whole array, means for a
// dependency on it.
func (e *entry) judge(job *core.Job, a core.Awaited, on *core.Job) (core.Awaited, outcome) {
	all := wholeArray(a, on)
	if a.Kind == core.AfterCorr && job.ArrayID != 0 && on.ArrayID != 0 {
		if job.ArrayMaster() || !covers(on, job.ArrayIndex) {
			return a, e.judgeUnmatched(job, on.ArrayID)
		}
		all = false
	}
	if failed(on) {
		a = learn(a)
	}
	over := on.State.Terminal()
	if all {
		payload := e.payload(on.ArrayID)
		over = (payload == nil || payload.unfinished == 0) && !e.external(on.ArrayID).Unfinished()
		if over && e.anyFailed(on.ArrayID) { // in this entry, and nobody has said so yet
			a = learn(a)
		}
	}
	switch {
	case a.Kind == core.After:
		return e.judgeStart(a, on, all)
	case a.Kind == lostCause:
		return a, never
	case !over:
		return a, open
	case a.Kind == core.AfterNotOK:
		return a, never
	}
	return a, met
}

// lostCause is the kind of a dependency on the success of what has failed.
const lostCause = ""

// learn takes a failure in: the state may have forgotten it when the last element of an
// array ends. Who waits for a failure then waits for the end alone.
func learn(a core.Awaited) core.Awaited {
	switch a.Kind {
	case core.AfterOK, core.AfterCorr:
		a.Kind = lostCause
	case core.AfterNotOK:
		a.Kind = core.AfterAny
	}
	return a
}

func failed(job *core.Job) bool { return job.State.Terminal() && job.State != core.JobCompleted }

// anyFailed reports whether an element of an array has failed.
func (e *entry) anyFailed(array core.JobID) bool {
	if !e.external(array).Failed.Empty() {
		return true
	}
	result, known := e.failures[array]
	if known {
		return result
	}
	for element := range e.tables.jobs.ofArray(array) {
		if result = showsFailure(element); result {
			break
		}
	}
	if e.failures == nil {
		e.failures = map[core.JobID]bool{}
	}
	e.failures[array] = result
	return result
}

func (e *entry) judgeStart(a core.Awaited, on *core.Job, all bool) (core.Awaited, outcome) {
	if !begun(on) || all && !e.allBegun(on.ArrayID) {
		return a, open
	}
	since := on.StartedAt
	if since.IsZero() {
		since = on.EndedAt
	}
	if since.Add(a.Delay).After(e.at) {
		a.From = since.Add(a.Delay)
		return a, open
	}
	return a, met
}

// judgeName says whether earlier jobs of the same name and user are left.
func (e *entry) judgeName(job *core.Job) outcome {
	for first := range e.tables.jobs.ofName(job) {
		if first.WholeID() != job.WholeID() {
			return open
		}
		break
	}
	if e.precededExternally(job) {
		return open
	}
	return met
}

// begun reports whether a job has ever started, or never will.
func begun(job *core.Job) bool { return job.Attempt > 0 || job.State.Terminal() }

func (e *entry) allBegun(array core.JobID) bool {
	if master := e.job(array); master != nil && !begun(master) {
		return false // by far the most
	}
	for element := range e.tables.jobs.ofArray(array) {
		if !begun(e.job(element.ID)) {
			return false
		}
	}
	return e.external(array).Pending.Empty()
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

// forgetFailures clears the cache of anyFailed, after a job that had ended is pending again.
func (e *entry) forgetFailures() { e.failures = nil }
