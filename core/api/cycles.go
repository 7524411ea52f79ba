package api

import (
	"context"
	"fmt"
	"slices"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// Cycles streams the calls of policies to the clients that record them.
type Cycles interface {
	// Follow gives the calls of policies to each, first a nil one: what is called from then on
	// is followed. It returns the error of each, or why ctx ended.
	Follow(ctx context.Context, each func(*wire.RecordedCycle) error) error
}

// automationCalls is an optional extension of Cycles.
type automationCalls interface {
	FollowAutomation(ctx context.Context, name string, each func(*wire.RecordedCycle) error) error
}

// record sends the calls of the leader's policies, or of one automation.
func (s cycleService) record(ctx context.Context, q *wire.RecordCyclesRequest, stream *connect.ServerStream[wire.RecordCyclesResponse]) error {
	ctx, release := s.server.whileLeading(ctx)
	defer release()
	send := func(cycle *wire.RecordedCycle) error {
		if err := sendLargeData(stream, cycle); err != nil {
			return err
		}
		return stream.Send(&wire.RecordCyclesResponse{Cycle: cycle})
	}
	name := q.GetAutomation()
	if name == "" {
		s.server.log.Info("recording scheduling cycles", "user", callerOf(ctx).User)
		return s.server.config.Cycles.Follow(ctx, send)
	}
	calls, ok := s.server.config.Cycles.(automationCalls)
	if !ok {
		return core.Refuse(core.Conflict, "recording_unsupported")
	}
	s.server.log.Info("recording an automation", "plugin", fmt.Sprintf("%.63s", name), "user", callerOf(ctx).User)
	return calls.FollowAutomation(ctx, name, send)
}

// sendLargeData moves a cycle's state and feeds into messages of their own if they are large: they may exceed the size
// limit of one.
func sendLargeData(stream *connect.ServerStream[wire.RecordCyclesResponse], cycle *wire.RecordedCycle) error {
	if proto.Size(cycle.GetData()) <= rpc.ChunkBytes {
		return nil
	}
	encoded, err := proto.Marshal(cycle.GetData())
	if err != nil {
		return err
	}
	cycle.Data = nil
	for chunk := range slices.Chunk(encoded, rpc.ChunkBytes) {
		if err := stream.Send(&wire.RecordCyclesResponse{Data: chunk}); err != nil {
			return err
		}
	}
	return nil
}
