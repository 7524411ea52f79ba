// Package batchdelay holds back a batch under load, like PostgreSQL's commit_delay. Busy callers send a request as soon
// as the last one is answered. Without a delay, the first to do so starts a batch, and they stay split over small ones.
package batchdelay

import (
	"sync"
	"time"
)

const (
	// Max is how long after an answer its caller is expected back.
	Max = 3 * time.Millisecond

	minConcurrent = 4  // fewer requests at once are no load
	largeBatch    = 32 // a larger batch saves too little to wait for
)

// Delay counts requests. Each passes Queued, Sent and Answered in turn. The zero value is ready for concurrent use.
type Delay struct {
	mu       sync.Mutex // guards all
	queued   int
	sent     int
	expected int // requests in progress at the last answer
	deadline time.Time
	filled   chan struct{} // closed when the expected requests are queued; nil without a waiter
}

// Queued adds requests that wait for a batch. A negative number withdraws some.
func (d *Delay) Queued(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.queued += n; d.filled != nil && d.queued >= d.expected {
		close(d.filled)
		d.filled = nil
	}
}

// Sent records that requests left the queue.
func (d *Delay) Sent(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queued, d.sent = d.queued-n, d.sent+n
}

// Answered records the end of requests. It should precede telling their callers, who would otherwise count twice.
func (d *Delay) Answered(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.expected, d.deadline = min(d.queued+d.sent, largeBatch), time.Now().Add(Max)
	d.sent -= n
}

// Active reports whether Wait would block.
func (d *Delay) Active() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.left() > 0
}

func (d *Delay) left() time.Duration {
	if d.expected < minConcurrent || d.queued >= d.expected {
		return 0
	}
	return time.Until(d.deadline)
}

// Wait blocks until as many requests are queued as were in progress at the last answer, at most until Max after it.
func (d *Delay) Wait() {
	d.mu.Lock()
	left := d.left()
	if left <= 0 {
		d.mu.Unlock()
		return
	}
	if d.filled == nil {
		d.filled = make(chan struct{})
	}
	filled := d.filled
	d.mu.Unlock()
	select {
	case <-filled:
	case <-time.After(left):
	}
}
