package client

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

// Events passes the job and node events after the given time to each. With follow it continues until ctx is done, and
// fails over without repeating an event. An error from each ends the call and is returned.
func (c *Client) Events(ctx context.Context, after time.Time, follow bool, each func(*wire.Event) error) error {
	var callbackErr error // never retried
	for {
		received := false // in this round
		err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
			return receive(ctx, e.ClusterService().Events, &wire.EventsRequest{After: wire.FromTime(after), Follow: follow}, func(m *wire.EventsResponse) bool {
				received = true
				for _, event := range m.GetEvents() {
					if callbackErr = each(event); callbackErr != nil {
						return false
					}
					after = event.GetAt().AsTime()
				}
				return true
			})
		})
		switch {
		case callbackErr != nil:
			return callbackErr
		case ctx.Err() != nil || !follow:
			return err
		case err != nil && !received:
			return err
		}
	}
}
