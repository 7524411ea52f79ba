package eligible

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// readiness is the result of the checks that concern one job: hold, dependencies, begin time, deadline and array limit.
type readiness struct {
	starts  uint32          // how many they allow
	reason  cluster.Verdict // if none
	until   time.Time       // when time alone changes the result; zero: never
	expired bool            // the job can no longer meet its deadline
}

func checkReady(job *core.Job, now time.Time, arrays *arrayCounts) (r readiness) {
	stored := cluster.Verdict{Reason: job.Reason, Message: job.Message, Coded: job.Coded}
	if latest, limited := job.Latest(); limited {
		if now.After(latest) {
			return readiness{reason: stored, expired: true}
		}
		r.until = latest.Add(time.Millisecond)
	}
	from, known := job.Earliest()
	switch {
	case job.Held != core.NotHeld, !known:
		r.reason = stored // the state sets these reasons
		return r
	case from.After(now):
		r.reason = cluster.VerdictOf(job.TooEarly())
		if r.until.IsZero() || from.Before(r.until) {
			r.until = from
		}
		return r
	}
	if job.Startable() > 0 && !arrays.atLimit(job) {
		r.starts = job.Startable()
		return r
	}
	limit := uint32(0)
	if job.Spec.Array != nil {
		limit = job.Spec.Array.MaxAtOnce
	}
	r.reason = cluster.Why(core.ReasonJobArrayTaskLimit, "array_throttled", limit)
	return r
}

// arrayCounts applies an array's %limit to its requeued elements. They have records of their own, and the array's
// record, which counts the running ones, may be gone.
type arrayCounts struct {
	source  Source
	running map[core.JobID]uint32 // by array; nil until needed
}

func isThrottledElement(job *core.Job) bool {
	return job.Spec.Array != nil && job.Spec.Array.MaxAtOnce > 0 && !job.ArrayMaster()
}

func (a *arrayCounts) atLimit(job *core.Job) bool {
	if !isThrottledElement(job) {
		return false
	}
	if a.running == nil {
		a.running = map[core.JobID]uint32{}
		for running := range a.source.Allocated() {
			if running.ArrayID != 0 {
				a.running[running.ArrayID]++
			}
		}
	}
	return a.running[job.ArrayID] >= job.Spec.Array.MaxAtOnce
}
