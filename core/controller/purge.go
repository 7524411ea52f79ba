package controller

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

// proposer is the write path.
type proposer interface {
	Propose(ctx context.Context, command core.Command) (core.Result, error)
}

// purger removes jobs from the state that finished long ago and are in the history. It runs on the leader.
type purger struct {
	retention time.Duration
	view      func() *state.View
	history   func() uint64 // the index that the history has on disk
	paused    func() bool   // may be nil
	proposer  proposer
	clock     func() time.Time
	log       hclog.Logger

	recorded []indexSample // of the history, oldest first; only run
}

// indexSample is the history's index at one time.
type indexSample struct {
	at    time.Time
	index uint64
}

// minimumStay is how long a job stays in the state after its end is reported, even if it ended long before, during
// an outage. Clients that wait for it and the histories of other controllers need that time to see it.
func minimumStay(retention time.Duration) time.Duration { return min(retention, 10*time.Minute) }

// settledIndex returns an index that the history had reached at least minimumStay ago, 0 if none is known.
func (f *purger) settledIndex() uint64 {
	now := f.clock()
	f.recorded = append(f.recorded, indexSample{now, f.history()})
	for i, sample := range slices.Backward(f.recorded) {
		if now.Sub(sample.at) >= minimumStay(f.retention) {
			f.recorded = f.recorded[i:]
			return min(sample.index, f.history())
		}
	}
	return 0
}

// purgeInterval is short enough that the state stays near its bound.
const purgeInterval = time.Minute

func (f *purger) run(ctx context.Context) error {
	ticks := time.Tick(min(purgeInterval, max(f.retention/4, time.Second)))
	for chans.Await(ctx, ticks) {
		watchdog.Busy(ctx)
		if err := f.once(ctx); err != nil && ctx.Err() == nil {
			f.log.Warn("purging finished jobs failed, retrying", "error", err)
		}
		watchdog.Idle(ctx)
	}
	return nil
}

func (f *purger) once(ctx context.Context) error {
	before, settled := f.clock().Add(-f.retention), f.settledIndex()
	if !f.due(before) || (f.paused != nil && f.paused()) {
		return nil
	}
	for command := (core.Forget{EndedBefore: before, HistoryIndex: settled}); ; {
		result, err := f.proposer.Propose(ctx, command)
		if err != nil {
			return err
		}
		gone := result.(core.Forgotten)
		if gone.Jobs > 0 {
			f.log.Debug("finished jobs purged from the state", "jobs", gone.Jobs)
		}
		if gone.Next == nil {
			return nil
		}
		watchdog.Advance(ctx)
		command.From = *gone.Next
	}
}

// due reports whether any job can be purged, so that an idle cluster writes no entries.
func (f *purger) due(before time.Time) bool {
	for attempt := range f.view().AttemptsEndedSince(0) {
		if attempt.EndedAt.Before(before) {
			return true
		}
		break // the others ended later
	}
	for job := range f.view().Terminal() {
		if job.EndedAt.Before(before) {
			return true
		}
	}
	return false
}
