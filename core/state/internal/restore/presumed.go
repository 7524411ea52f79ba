package restore

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// An attempt that began after the save cannot continue, since no node's word starts processes. Its record has no run
// time: nobody pays for work that the rebuild destroys, nor for the outage.

// EndedByRebuild turns the record of an attempt's launch into that of its end.
func EndedByRebuild(launched *core.Job) *core.Job {
	ended := *launched
	ended.State, ended.Reason, ended.ExitCode = core.JobNodeFail, core.ReasonNodeDown, 1
	ended.Coded = core.NewMessage("ended_by_rebuild")
	ended.Message, ended.EndedAt = ended.Coded.String(), ended.StartedAt
	ended.RequeuedBy, ended.CancelledBy, ended.Pause = "", "", nil
	return &ended
}

// StartedOnce returns the record that ends a pending job which must not start twice, or nil for any other job. The job
// is known to have run on some nodes, but not how.
func StartedOnce(pending *core.Job, attempt uint32, at time.Time, nodes []string) *core.Job {
	if pending == nil || pending.State != core.JobPending || pending.ArrayMaster() || !pending.Spec.NoRequeue {
		return nil
	}
	if attempt <= pending.Attempt || len(nodes) == 0 {
		return nil
	}
	launched := *pending
	launched.Attempt, launched.StartedAt, launched.Held, launched.Awaits = attempt, at, core.NotHeld, nil
	for _, name := range nodes {
		launched.Placements = append(launched.Placements, core.Placement{Node: name})
	}
	return EndedByRebuild(&launched)
}

// settlePresumed decides whether the job of an attempt that the rebuild ends runs again. own is the state's record of that
// job, or nil. It reports false if that record already has the attempt.
func settlePresumed(own, record *core.Job) bool {
	if own == nil {
		return true
	}
	hasEnded := own.State.Terminal() && !own.StartedAt.IsZero()
	if hasEnded && (own.Attempt == record.Attempt || own.StartedAt.Equal(record.StartedAt)) {
		return false
	}
	mayRunAgain := !own.Spec.NoRequeue && !record.Spec.NoRequeue && !own.Interactive
	if own.Attempt > record.Attempt || (mayRunAgain && !own.State.Terminal()) {
		record.RequeuedBy = db.RequeuedByController
	}
	return true
}

// correctPresumed gives a job that the rebuild has ended the result that its first node has reported since.
func (e *entry) correctPresumed(own, record *core.Job) {
	record.ID, record.Attempt, record.ModifyIndex = own.ID, own.Attempt, e.Index
	e.bill(record)
	e.Jobs.ReplaceEnd(own, *record)
	e.Dependencies.ReopenAll([]*core.Job{e.Job(own.ID)})
}

// fromOtherNode returns the record that another node of an attempt has already given it, or nil.
func (e *entry) fromOtherNode(record *core.Job) *core.Job {
	if len(record.Placements) < 2 {
		return nil
	}
	if known := e.Tables.FindAttempt(record.ID, record.Attempt); known != nil && known.SubmittedAt.Equal(record.SubmittedAt) {
		return known
	}
	return nil
}

// dropPresumed removes such a record if it has no result, to make room for one that has.
func (e *entry) dropPresumed(record *core.Job) {
	if presumed := e.fromOtherNode(record); presumed != nil && presumed.EndedByRebuild() {
		e.Rehash(e.Tables.Attempts.Remove(db.AttemptKey(presumed)), nil)
	}
}
