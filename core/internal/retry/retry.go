// Package retry spaces repeated attempts with capped exponential backoff.
//
// It only computes and waits out the delays. Callers keep their loops and decide which errors to retry.
package retry

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// Jitter is the largest fraction, from 0 to 1, by which a delay is shortened at random.
type Jitter float64

// Common amounts of jitter.
const (
	NoJitter      Jitter = 0
	QuarterJitter Jitter = 0.25
	HalfJitter    Jitter = 0.5
	FullJitter    Jitter = 1
)

// Backoff yields delays that double up to a limit. It is not safe for concurrent use.
type Backoff struct{ delays backoff.ExponentialBackOff }

// New returns a Backoff whose delays start at first and never exceed limit.
func New(first, limit time.Duration, jitter Jitter) *Backoff {
	// The library randomizes to both sides of an interval, so it is given the middle of the range.
	spread := float64(jitter) / 2
	middle := 1 - spread
	return &Backoff{backoff.ExponentialBackOff{
		InitialInterval:     time.Duration(middle * float64(min(first, limit))),
		MaxInterval:         time.Duration(middle * float64(limit)),
		RandomizationFactor: spread / middle,
		Multiplier:          2,
	}}
}

// Next returns the delay before the next attempt.
func (b *Backoff) Next() time.Duration { return b.delays.NextBackOff() }

// Reset starts again at the first delay.
func (b *Backoff) Reset() { b.delays.Reset() }

// Sleep waits for d and returns true, or returns false as soon as ctx is done.
func Sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// UntilTick returns the time until the clock is at the next multiple of a period. Periodic work that waits for it shares
// one wake-up, which costs an idle process more than the work does.
func UntilTick(period time.Duration) time.Duration {
	return period - time.Duration(time.Now().UnixNano())%period
}

// Tick is Sleep until then.
func Tick(ctx context.Context, period time.Duration) bool { return Sleep(ctx, UntilTick(period)) }
