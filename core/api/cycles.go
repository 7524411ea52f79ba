package api

import (
	"cmp"
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// Cycles is what the server asks of who follows policies' calls.
type Cycles interface {
	// Follow gives the calls of policies to each, first a nil one: what is called from then on
	// is followed. It returns the error of each, or why ctx ended.
	Follow(ctx context.Context, each func(*wire.RecordedCycle) error) error
}

// cycleService answers rowel.v1.CycleService; see core/wire/cycle.proto for the contract.
type cycleService struct{ *Server }

// Record sends the calls of the leader's policies.
func (s cycleService) Record(ctx context.Context, request *connect.Request[wire.RecordCyclesRequest], stream *connect.ServerStream[wire.RecordCyclesResponse]) error {
	leader, err := s.leaderStubs(request.Header())
	if err != nil {
		return err
	}
	if leader != nil {
		return passStream(ctx, s.Server, leader.cycles.Record, request.Msg, stream)
	}
	ctx, release := s.whileLeading(ctx)
	defer release()
	s.log.Info("cycles are being recorded", "user", callerOf(ctx).User)
	return s.config.Cycles.Follow(ctx, func(cycle *wire.RecordedCycle) error {
		return stream.Send(&wire.RecordCyclesResponse{Cycle: cycle})
	})
}

// RecordCycles gives each the calls of the leader's policies as they end, through changes of
// leader, until ctx is done, which is no error. began is called when a leader begins to tell: what is
// called from then on is recorded. An error of either ends the recording and is returned.
func (c *Client) RecordCycles(ctx context.Context, began func() error, each func(*wire.RecordedCycle) error) error {
	var refused error // by one of them: nothing to try again
	for {
		told := false
		err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
			stream, err := s.cycles.Record(ctx, connect.NewRequest(&wire.RecordCyclesRequest{}))
			if err != nil {
				return err
			}
			defer stream.Close()
			for stream.Receive() {
				if cycle := stream.Msg().GetCycle(); cycle != nil {
					refused = each(cycle)
				} else {
					refused = began()
				}
				if told = true; refused != nil {
					return nil
				}
			}
			return stream.Err()
		})
		switch {
		case ctx.Err() != nil:
			return nil
		case refused != nil || !told:
			return cmp.Or(refused, err)
		case !retry.Sleep(ctx, maxPause): // until there is another leader
			return nil
		}
	}
}
