package state

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// startTolerance is the launch delay up to which a job keeps the start time that users have seen.
const startTolerance = 2 * time.Second

// backdate takes the time in which an attempt did not run off its staged record and its payer's bill, and
// returns when it ended. The attempt is about to be ended or requeued. Whatever the clocks say, the end lies
// between its start and the present.
func (e *entry) backdate(job *core.Job, report core.JobReport) time.Time {
	if report.EndedAt.IsZero() {
		return e.at
	}
	pause := job.Paused()
	end := earlier(later(report.EndedAt, job.StartedAt.Add(max(report.Ran, 0))), e.at)
	if began := end.Add(-report.Ran); report.Ran > 0 && !pause.Suspended() && began.Sub(job.StartedAt) > startTolerance {
		e.refund(job, billed(job), job.StartedAt, began)
		job.StartedAt = began
	}
	e.refund(job, billed(job), later(end, pause.Since), e.at)
	if pause.Since.After(end) { // it was suspended when it had ended already
		e.refund(job, cluster.Held(job.Spec, job.Placements), end, pause.Since)
	}
	return end
}

// refund takes what a job was charged between two past times off its payer's bill, with the decay since.
func (e *entry) refund(job *core.Job, held cluster.Demand, from, until time.Time) {
	if !e.billing {
		return
	}
	b := e.editBill(e.rules.Payer(job.Spec))
	b.Cost -= min(b.Cost, e.costBetween(job, held, from, until))
}

// costBetween returns what a job's run between two past times adds to its payer's bill now.
func (e *entry) costBetween(job *core.Job, held cluster.Demand, from, until time.Time) uint64 {
	rate := e.rules.Rate(job.Spec, &held)
	since := func(at time.Time) uint64 { return e.billNow(cluster.Bill{At: at, Rate: rate}).Cost }
	all := since(from)
	return all - min(all, since(until))
}

// setPastEnd gives a final record the end that backdate returned. pause is the one that it had before.
func (e *entry) setPastEnd(job *core.Job, pause core.Pause, at time.Time) {
	if !pause.Since.IsZero() {
		pause.Earlier += max(0, e.between(pause.Since, at))
	}
	pause.Since, pause.Unbilled, pause.Earlier = time.Time{}, false, min(pause.Earlier, at.Sub(job.StartedAt))
	job.EndedAt = at
	job.SetPause(pause)
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
