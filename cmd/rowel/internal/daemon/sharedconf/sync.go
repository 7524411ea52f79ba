package sharedconf

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

// The intervals between two reports of a daemon that has no stream to the leader.
const (
	ControllerInterval = 2 * time.Second
	LoginInterval      = 10 * time.Second
	hurriedInterval    = 200 * time.Millisecond // of a controller that has just started, or awaits the first version
)

const (
	recheckInterval = 5 * time.Second // of files that were unusable
	callTimeout     = 10 * time.Second
	catchUpTimeout  = 3 * time.Second // of an agent that could start with its stored version
)

// Sync sends a report to the leader.
type Sync func(context.Context, *wire.SyncSettingsRequest) (*wire.SyncSettingsResponse, error)

// Started says that the daemon has opened all that its settings name. It does not block.
func (f *Follower) Started() {
	select {
	case f.started <- struct{}{}:
	default:
	}
}

// Offer passes Run a version that an agent's stream has carried. It does not block. One that is dropped comes again
// on the next stream.
func (f *Follower) Offer(settings *wire.SharedSettings) {
	select {
	case <-f.offers:
	default:
	}
	select {
	case f.offers <- settings:
	default:
	}
}

// Settled closes once a controller runs a version, and has no newer one to restart for.
func (f *Follower) Settled() <-chan struct{} { return f.settled }

// CatchUp asks the cluster before an agent opens anything, and reports whether that must restart first. It waits for
// as long as the agent has no version that it could run, or until ctx is done.
func (f *Follower) CatchUp(ctx context.Context, sync Sync) (restart bool) {
	for hasWarned := false; !f.stored.Starting && ctx.Err() == nil; hasWarned = true {
		f.recheck()
		_, err := f.exchange(ctx, sync, catchUpTimeout, true)
		lacksVersion := f.running.Load() == nil && (f.newest != nil || !f.hasAsked)
		if f.isPending() || !lacksVersion {
			break
		}
		if !hasWarned {
			f.log.Warn("waiting for shared settings that this machine can apply", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(ControllerInterval):
		}
	}
	return f.isPending()
}

// Run follows the cluster until ctx is done, or until the daemon must restart. A daemon with a stream has no sync.
func (f *Follower) Run(ctx context.Context, sync Sync, interval time.Duration) (restart bool) {
	select {
	case <-ctx.Done():
		return false
	case <-f.started:
		f.confirm()
	}
	recheck := time.NewTicker(recheckInterval)
	defer recheck.Stop()
	var due <-chan time.Time
	if sync != nil {
		due = time.After(0)
	}
	justStarted := true
	for f.daemon == config.ControllerDaemon || !f.isPending() {
		select {
		case <-ctx.Done():
			return false
		case settings := <-f.offers:
			f.take(settings)
		case <-recheck.C:
			f.recheck()
		case <-due:
			hasTurn, err := f.exchange(ctx, sync, callTimeout, justStarted)
			if hasTurn {
				return true
			}
			if err == nil && !f.isPending() {
				justStarted = false
				f.settle()
			}
			due = time.After(interval)
			if f.daemon == config.ControllerDaemon && (justStarted || f.newest == nil) {
				due = time.After(hurriedInterval)
			}
		}
	}
	return true
}

// exchange reports, and again after it has decided on a new version. It returns whether a controller may restart now.
func (f *Follower) exchange(ctx context.Context, sync Sync, timeout time.Duration, justStarted bool) (hasTurn bool, _ error) {
	for {
		call, cancel := context.WithTimeout(ctx, timeout)
		answer, err := sync(call, &wire.SyncSettingsRequest{
			Name: f.local.Name, Controller: f.daemon == config.ControllerDaemon, Report: f.Report(), JustStarted: justStarted,
		})
		cancel()
		switch {
		case err != nil:
			f.log.Debug("shared settings not reported", "error", err)
			return false, err
		case answer.GetSettings() != nil && answer.GetSettings().GetId() != f.Report().GetSeen():
			f.take(answer.GetSettings())
		case !f.hasAsked:
			return false, f.save(f.stored) // so that the next start waits for no controller
		default:
			return answer.GetRestart(), nil
		}
	}
}

func (f *Follower) take(settings *wire.SharedSettings) {
	if f.newest == nil || f.newest.ID != settings.GetId() {
		f.consider(&Version{ID: settings.GetId(), Number: settings.GetVersion(), Text: settings.GetText()})
	}
}

// recheck notices the files that have become usable.
func (f *Follower) recheck() {
	if len(f.missing) > 0 {
		f.checkFiles()
		f.publishReport()
	}
	if f.mayPass {
		f.consider(f.newest)
	}
}

func (f *Follower) settle() {
	select {
	case <-f.settled:
	default:
		if f.running.Load() != nil || f.newest == nil {
			close(f.settled)
		}
	}
}
