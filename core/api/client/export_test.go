package client

import (
	"testing"
	"time"
)

const MaxInFlight = maxFlights

// AwaitBatcher waits until the first controller has the given numbers of requests in flight and queued submissions.
func (c *Client) AwaitBatcher(t *testing.T, flights, waiting int) {
	t.Helper()
	j := c.stubs[0].joint
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		j.mu.Lock()
		nowFlights, nowWaiting := j.flights, len(j.waiting)
		j.mu.Unlock()
		if nowFlights == flights && nowWaiting == waiting {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d requests are under way and %d submissions wait, want %d and %d", nowFlights, nowWaiting, flights, waiting)
		}
	}
}
