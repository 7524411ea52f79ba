package client

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

const MaxInFlight = rpc.MaxBatchesInFlight

// AwaitBatcher waits until the first controller has the given numbers of requests in flight and queued submissions.
func (c *Client) AwaitBatcher(t *testing.T, inFlight, waiting int) {
	t.Helper()
	b := c.endpoints[0].(*endpoint).batcher
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		nowInFlight, nowWaiting := b.Load()
		if nowInFlight == inFlight && nowWaiting == waiting {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d requests are under way and %d submissions wait, want %d and %d", nowInFlight, nowWaiting, inFlight, waiting)
		}
	}
}
