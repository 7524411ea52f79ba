package client

import (
	"testing"
	"time"
)

const MaxInFlight = maxInFlight

// AwaitBatcher waits until the first controller has the given numbers of requests in flight and queued submissions.
func (c *Client) AwaitBatcher(t *testing.T, inFlight, waiting int) {
	t.Helper()
	b := c.endpoints[0].(*endpoint).batcher
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		b.mu.Lock()
		nowInFlight, nowWaiting := b.inFlight, len(b.waiting)
		b.mu.Unlock()
		if nowInFlight == inFlight && nowWaiting == waiting {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d requests are under way and %d submissions wait, want %d and %d", nowInFlight, nowWaiting, inFlight, waiting)
		}
	}
}
