package clitest

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// fakeCycles has the calls of a policy that decides as the embedded one does, but for the last one, and
// then none.
type fakeCycles struct {
	wireconnect.UnimplementedCycleServiceHandler
	*FakeAPI
}

func (f fakeCycles) Record(ctx context.Context, request *connect.Request[wire.RecordCyclesRequest], stream *connect.ServerStream[wire.RecordCyclesResponse]) error {
	if f.Refuse != nil {
		return f.Refuse
	}
	if name := request.Msg.GetAutomation(); name != "" {
		call := &wire.RecordedCycle{Policy: &wire.PluginRef{Name: name, Version: "1.0.0"}, Sha256: "ab", Data: &wire.RecordedData{
			Request: []byte(`{"now":1,"events":[{"kind":"ended","job":{"id":7}}]}`),
			Answer:  []byte(`{"actions":[{"kind":"hold","job":7,"reason":"why not"}]}`),
		}}
		err := errors.Join(stream.Send(&wire.RecordCyclesResponse{}), stream.Send(&wire.RecordCyclesResponse{Cycle: call}))
		<-ctx.Done()
		return err
	}
	picture := sdktest.New().Nodes(2, 8, 1000).Queue(sdktest.Job{ID: 7, CPUs: 8, Limit: time.Hour}, sdktest.Job{ID: 8, CPUs: 8}).Picture()
	encoded := make([]byte, picture.Size())
	picture.Encode(encoded)
	other := &abi.Plan{Cycle: picture.Cycle}
	other.Add(abi.Proposal{Kind: abi.Start}, 1)
	other.Add(abi.Proposal{Kind: abi.Skip, Job: 1, Reason: abi.BecauseResources})
	for _, plan := range []*abi.Plan{nil, sdk.Run(backfill.EASY, picture), other} {
		response := &wire.RecordCyclesResponse{}
		if plan != nil {
			response.Cycle = &wire.RecordedCycle{
				Policy: &wire.PluginRef{Name: "other", Version: "1.0.0"}, Sha256: "ab", Picture: encoded, Plan: recording.EncodePlan(plan), Fuel: 1,
			}
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return nil
}
