package agent

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxUnspooledSteps  = 40_000 // of one job
	maxListedUnspooled = 128    // in the answer to a query
	unspooledBatch     = 16     // steps in one report; each has at most 64 KiB of node names
)

// unspooled are finished steps that a shim could not write to the spool. They are reported from memory, under a
// negative offset that the leader's acknowledgement repeats.
type unspooled struct {
	attempt spool.Attempt
	offset  int64
	steps   []*wire.StepRecord
	sentAt  time.Time // zero: due
}

// takeSpoolFailure logs a shim's write error and keeps its steps.
func (a *Agent) takeSpoolFailure(attempt spool.Attempt, failure *wire.SpoolFailure) {
	if failure.GetError() != "" {
		a.logger.Error("cannot write to the spool",
			"job", attempt.Job, "attempt", attempt.Number, "steps_in_memory", len(failure.GetSteps()), "error", failure.GetError())
	}
	a.records.keep(attempt, failure.GetSteps())
}

func (o *stepOutbox) keep(attempt spool.Attempt, steps []*wire.StepRecord) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if room := maxUnspooledSteps - len(o.unspooledSteps(attempt)); len(steps) > room {
		o.logger.Error("steps are missing from accounting unless the spool gets space before their job ends",
			"job", attempt.Job, "attempt", attempt.Number, "steps", len(steps)-room)
		steps = steps[:room]
	}
	for batch := range slices.Chunk(steps, unspooledBatch) {
		o.lastOffset--
		o.unspooled = append(o.unspooled, &unspooled{attempt: attempt, offset: o.lastOffset, steps: batch})
		raise(o.wake)
	}
}

// unspooledSteps requires mu.
func (o *stepOutbox) unspooledSteps(attempt spool.Attempt) (steps []*wire.StepRecord) {
	for _, u := range o.unspooled {
		if u.attempt == attempt {
			steps = append(steps, u.steps...)
		}
	}
	return steps
}

// takeUnspooled returns about one message of due reports and marks them as sent. It requires mu.
func (o *stepOutbox) takeUnspooled() (reports []*wire.StepReport) {
	size := 0
	for _, u := range o.unspooled {
		if u.sentAt.IsZero() && size < maxStepReports {
			sent := &wire.StepRange{Job: uint64(u.attempt.Job), Attempt: u.attempt.Number, Start: u.offset, End: u.offset}
			report := &wire.StepReport{Range: sent, Steps: u.steps}
			reports, size, u.sentAt = append(reports, report), size+proto.Size(report), time.Now()
		}
	}
	return reports
}

// spoolUnspooled writes the steps of finished jobs to the spool, and returns how many steps are still only in memory.
// The shim of a running job retries by itself.
func (o *stepOutbox) spoolUnspooled(running func(spool.Attempt) bool) (left int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var err error
	o.unspooled = slices.DeleteFunc(o.unspooled, func(u *unspooled) bool {
		if running(u.attempt) {
			return false
		}
		for err == nil && len(u.steps) > 0 {
			if err = o.spool.AppendStep(u.attempt, u.steps[0]); err == nil {
				u.steps = u.steps[1:]
			}
		}
		left += len(u.steps)
		return len(u.steps) == 0
	})
	return left
}
