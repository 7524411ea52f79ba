package plugin

import (
	"sync"
	"time"
)

// The wait before a trial call through an open breaker doubles from firstTrial to lastTrial.
const firstTrial, lastTrial = time.Minute, 30 * time.Minute

// breaker counts strikes. It opens when so many fall within a window and stays open
// until somebody resets it.
type breaker struct {
	strikes int
	window  time.Duration
	now     func() time.Time

	mu      sync.Mutex
	recent  []time.Time   // guarded by mu; the last strikes, at most as many as open it
	open    bool          // guarded by mu
	tried   time.Time     // guarded by mu; when it opened, or admitted the last trial call
	backoff time.Duration // guarded by mu; from then until the next one
}

func newBreaker(limits Limits) *breaker {
	return &breaker{strikes: limits.Strikes, window: limits.Window, now: time.Now}
}

// strike counts one and reports whether it opened the breaker.
func (b *breaker) strike() (opened bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.now()
	b.recent = append(b.recent, now)
	if len(b.recent) > b.strikes {
		b.recent = b.recent[1:]
	}
	if b.open || len(b.recent) < b.strikes || now.Sub(b.recent[0]) > b.window {
		return false
	}
	b.open, b.tried, b.backoff = true, now, firstTrial
	return true
}

// admitTrial reports whether a call may pass the open breaker now. The caller resets it if that call succeeds.
func (b *breaker) admitTrial() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.now().Sub(b.tried) < b.backoff {
		return false
	}
	b.tried, b.backoff = b.now(), min(2*b.backoff, lastTrial)
	return true
}

func (b *breaker) isOpen() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.open
}

func (b *breaker) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open, b.recent = false, nil
}
