package usage

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// startTolerance is the launch delay up to which a job keeps the start time that users have seen.
const startTolerance = 2 * time.Second

// Backdate takes the time in which an attempt did not run off its staged record and its payer's bill, and
// returns when it ended. The attempt is about to be ended or requeued. Whatever the clocks say, the end lies
// between its start and the present.
func (l *Ledger) Backdate(job *core.Job, report core.JobReport) time.Time {
	if report.EndedAt.IsZero() {
		return l.At
	}
	end := db.Earlier(db.Later(report.EndedAt, job.StartedAt.Add(max(report.Ran, 0))), l.At)
	if !l.Rebuild.At.IsZero() && end.Equal(l.Rebuild.SavedAt) {
		l.dropSuspensionsSinceSave(job)
	}
	pause := job.Paused()
	if began := end.Add(-report.Ran); report.Ran > 0 && !pause.Suspended() && began.Sub(job.StartedAt) > startTolerance {
		l.Refund(job, Billed(job), job.StartedAt, began)
		job.StartedAt = began
	}
	l.Refund(job, Billed(job), db.Later(end, pause.Since), l.At)
	if pause.Since.After(end) { // it was suspended when it had ended already
		l.Refund(job, cluster.Held(job.Spec, job.Placements), end, pause.Since)
	}
	return end
}

// dropSuspensionsSinceSave keeps those suspensions from being subtracted from the run before them.
func (l *Ledger) dropSuspensionsSinceSave(job *core.Job) {
	if pause := job.Paused(); pause.Earlier > pause.UntilSave {
		l.CorrectRunTime(job, pause.Earlier-pause.UntilSave)
		pause.Earlier = pause.UntilSave
		job.SetPause(pause)
	}
}

// CorrectRunTime bills an attempt for more run time, or for less if that is negative, as if it had just passed.
func (l *Ledger) CorrectRunTime(job *core.Job, more time.Duration) {
	running := *job
	running.Pause = nil
	if more < 0 {
		l.Refund(job, Billed(&running), l.At.Add(more), l.At)
	} else if l.Billing {
		l.EditBill(l.Rules.Payer(job.Spec)).Cost += l.CostBetween(job, Billed(&running), l.At.Add(-more), l.At)
	}
}

// Refund takes what a job was charged between two past times off its payer's bill, with the decay since.
func (l *Ledger) Refund(job *core.Job, held cluster.Demand, from, until time.Time) {
	if !l.Billing {
		return
	}
	b := l.EditBill(l.Rules.Payer(job.Spec))
	b.Cost -= min(b.Cost, l.CostBetween(job, held, from, until))
}

// CostBetween returns what a job's run between two past times adds to its payer's bill now.
func (l *Ledger) CostBetween(job *core.Job, held cluster.Demand, from, until time.Time) uint64 {
	rate := l.Rules.Rate(job.Spec, &held)
	since := func(at time.Time) uint64 { return l.BillNow(cluster.Bill{At: at, Rate: rate}).Cost }
	all := since(from)
	return all - min(all, since(until))
}

// SetPastEnd gives a final record the end that backdate returned. pause is the one that it had before.
func (l *Ledger) SetPastEnd(job *core.Job, pause core.Pause, at time.Time) {
	if !pause.Since.IsZero() {
		pause.Earlier += max(0, l.Between(pause.Since, at))
	}
	pause.Since, pause.Unbilled, pause.Earlier = time.Time{}, false, min(pause.Earlier, at.Sub(job.StartedAt))
	job.EndedAt = at
	job.SetPause(pause)
}
