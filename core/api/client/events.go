package client

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/wire"
)

// Events gives what happened later than a time to each, and with follow goes on until ctx is
// done: through other controllers when one is lost, without repeating anything.
func (c *Client) Events(ctx context.Context, after time.Time, follow bool, each func(*wire.Event) error) error {
	var refused error // by each: nothing to try again
	for {
		heard := false // from a controller, this time
		err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
			stream, err := s.Cluster.Events(ctx, connect.NewRequest(&wire.EventsRequest{After: timestamp(after), Follow: follow}))
			if err != nil {
				return err
			}
			defer stream.Close()
			for stream.Receive() {
				heard = true
				for _, event := range stream.Msg().GetEvents() {
					if refused = each(event); refused != nil {
						return nil
					}
					after = event.GetAt().AsTime()
				}
			}
			return stream.Err()
		})
		switch {
		case refused != nil:
			return refused
		case ctx.Err() != nil || !follow:
			return err
		case err != nil && !heard:
			return err
		}
	}
}
