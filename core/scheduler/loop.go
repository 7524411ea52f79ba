package scheduler

import (
	"context"
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

// Run schedules until ctx is done, and then returns nil. It runs on the leader. A cycle starts at once when the state
// changes, and none runs while nothing does. cycleLimiter bounds the share of the CPU that cycles take.
func (s *Scheduler) Run(ctx context.Context) error {
	watchdog.Busy(ctx)
	s.active.Lock()
	defer s.active.Unlock()
	force := true // a new leader does not know what was decided last
	s.reserved.byPolicy, s.scorer.Background = nil, true
	defer func() { // a follower must not keep old job records alive
		clear(s.pipelines)
		s.scorer.Stop()
		s.scorer.Background = false
		s.order.Store(&queueOrder{})
		s.publishStrandings()
		clear(s.absent.since)
	}()
	failures := retries{backoff: retry.New(s.config.RetryInterval, s.config.RetryMost, retry.QuarterJitter)}
	var limiter cycleLimiter
	var decided time.Time // end of the last cycle that was not skipped as unchanged
	for {
		watchdog.Idle(ctx) // the loop that loads policies is watched
		view, replaced := s.view(), s.policies.Changed()
		if s.config.Loading != nil && s.config.Loading.AwaitPolicies(ctx) {
			continue // with a newer view
		}
		watchdog.Busy(ctx)
		out, err := s.cycle(ctx, view, force || s.throttle.Remaining(s.clock()) <= 0)
		watchdog.Idle(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			s.logFailure(err, &failures)
			if !retry.Sleep(ctx, failures.backoff.Next()) {
				return nil
			}
			force = true
			continue
		}
		failures.reset()
		if !out.Unchanged {
			decided = time.Now()
		}
		took := out.Durations.Picture + out.Durations.Policy
		least, most := limiter.pause(s.clock(), took, out.Started)
		if most > 0 && !s.pauseAfterCycle(ctx, view, least, most) {
			return nil
		}
		force, err = s.idle(ctx, view.Changed(), replaced, s.idleTimeout(out.Jobs > 0, decided))
		if err != nil {
			return nil
		}
	}
}

// pauseAfterCycle waits for least, and then until most has passed or a job has freed resources since view. It returns
// false if ctx is done first.
func (s *Scheduler) pauseAfterCycle(ctx context.Context, view *state.View, least, most time.Duration) bool {
	if !retry.Sleep(ctx, least) {
		return false
	}
	over := time.NewTimer(most - least)
	defer over.Stop()
	for before := view; ; {
		if view = s.view(); mayHaveFreed(before, view) {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-over.C:
			return true
		case <-view.Changed():
		}
	}
}

// mayHaveFreed reports whether a job has ended or exited between two views. One that is still COMPLETING can have
// released its nodes, as while it awaits a verdict.
func mayHaveFreed(before, now *state.View) bool {
	return allocated(now) < allocated(before) || now.Counts().Of(core.JobRunning) < before.Counts().Of(core.JobRunning)
}

// allocated returns how many jobs hold nodes.
func allocated(view *state.View) (n uint64) {
	for s, count := range view.Counts() {
		if core.JobState(s).Allocated() {
			n += count
		}
	}
	return n
}

// idleTimeout returns how long to wait for a change before a cycle is forced: because time alone may have made room for
// a pending job, or because deferred reasons or a job's begin time are due. Entries that change nothing for a policy,
// such as commit probes, do not postpone it.
func (s *Scheduler) idleTimeout(waiting bool, decided time.Time) time.Duration {
	timeout := s.throttle.Remaining(s.clock())
	for _, p := range s.pipelines {
		waiting = waiting || p.queue.Timed
		if !p.queue.Next.IsZero() {
			timeout = min(timeout, max(p.queue.Next.Sub(s.clusterTime(s.view(), s.clock())), time.Millisecond))
		}
	}
	if s.accrual.deferred {
		timeout = min(timeout, max(s.accrual.next.Sub(s.clock()), time.Millisecond))
	}
	if s.scorer.Active && s.view().Counts().Of(core.JobPending) > 0 { // also jobs that cannot start show their scores
		timeout = min(timeout, s.config.SafetyInterval)
	}
	if waiting || s.throttle.Deferred {
		timeout = min(timeout, s.config.SafetyInterval-time.Since(decided))
	}
	return timeout
}

// Due returns the next time at which the last cycle knows that a job may start or expire without another event, or zero.
// polls reports that time may also change the plan at a moment that is not known. Only the caller of Cycle may use it.
func (s *Scheduler) Due() (at time.Time, polls bool) {
	earlier := func(other time.Time) {
		if at.IsZero() || (!other.IsZero() && other.Before(at)) {
			at = other
		}
	}
	for _, p := range s.pipelines {
		earlier(p.queue.Due)
		polls = polls || p.queue.Polls
	}
	if s.accrual.deferred {
		earlier(s.accrual.next)
	}
	return at, polls
}

// idle waits for the next view, for another policy, or until the timeout, after which the next
// cycle is to be forced. An error means that ctx is done.
func (s *Scheduler) idle(ctx context.Context, changed, replaced <-chan struct{}, timeout time.Duration) (force bool, _ error) {
	var due <-chan time.Time
	if timeout < math.MaxInt64 {
		timer := time.NewTimer(timeout)
		defer timer.Stop()
		due = timer.C
	}
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case <-changed:
		return false, nil
	case <-replaced:
		return false, nil
	case <-due:
		return true, nil
	}
}

// logFailure logs a failed cycle once, until it fails in another way or succeeds.
func (s *Scheduler) logFailure(err error, failures *retries) {
	if text := err.Error(); text != failures.reported {
		failures.reported = text
		switch core.KindOf(err) {
		case core.Unavailable, core.NotLeader, core.Unknown:
			s.log.Warn("plan not applied, retrying", "error", err)
		default:
			s.log.Error("no jobs are started until this is resolved, retrying", "error", err)
		}
	}
}

// retries spaces the attempts after a failed cycle, and remembers the last logged error.
type retries struct {
	backoff  *retry.Backoff
	reported string
}

func (r *retries) reset() {
	r.backoff.Reset()
	r.reported = ""
}
