package plugin

import (
	"sync"
	"time"
)

// The wait before a trial call through an open breaker doubles from firstTrial to lastTrial.
const (
	firstTrial = time.Minute
	lastTrial  = 30 * time.Minute
)

// callMode says what a call's fault means for the breaker.
type callMode uint8

const (
	counted   callMode = iota // it counts as a failure
	uncounted                 // a user's job may be the cause; the caller follows with a counted call without that job
	probing                   // it does not count, and the call is made even while the breaker is open
)

// breaker is a circuit breaker. It opens when threshold failures fall within a window, and stays open until a trial
// call succeeds or it is reset.
type breaker struct {
	threshold int
	window    time.Duration
	now       func() time.Time

	mu      sync.Mutex
	recent  []time.Time   // guarded by mu; the times of the last failures, at most threshold
	open    bool          // guarded by mu
	tried   time.Time     // guarded by mu; when it opened, or admitted the last trial call
	backoff time.Duration // guarded by mu; from then until the next one

	onProbation bool // guarded by mu; half-open: it was closed for a retry, and one failure opens it again
}

func newBreaker(limits Limits) *breaker {
	return &breaker{threshold: limits.Strikes, window: limits.Window, now: time.Now}
}

// recordFailure counts a failure, and reports whether it opened the breaker.
func (b *breaker) recordFailure() (opened bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.now()
	b.recent = append(b.recent, now)
	if len(b.recent) > b.threshold {
		b.recent = b.recent[1:]
	}
	if b.onProbation && now.Sub(b.tried) < b.window {
		b.open = true
		b.onProbation = false
		b.tried = now
		return true
	}
	failsTooOften := len(b.recent) >= b.threshold && now.Sub(b.recent[0]) <= b.window
	if b.open || !failsTooOften {
		return false
	}
	b.open = true
	b.tried = now
	b.backoff = firstTrial
	return true
}

// admitTrial reports whether a call may pass the open breaker now. The caller resets it if that call succeeds. An
// uncounted call leaves the trial to the counted one that follows its fault.
func (b *breaker) admitTrial(mode callMode) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.now().Sub(b.tried) < b.backoff {
		return false
	}
	if mode == counted {
		b.tried = b.now()
		b.backoff = min(2*b.backoff, lastTrial)
	}
	return true
}

// retry makes the open breaker half-open, if a trial is due.
func (b *breaker) retry() {
	if b.isOpen() && b.admitTrial(counted) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.open = false
		b.onProbation = true
	}
}

func (b *breaker) isOpen() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.open
}

func (b *breaker) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open = false
	b.onProbation = false
	b.recent = nil
}
