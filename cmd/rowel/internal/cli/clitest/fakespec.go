package clitest

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// fakeSpec keeps a specification, and some limits.
type fakeSpec struct {
	wireconnect.UnimplementedSpecServiceHandler
	*FakeAPI
}

func (f fakeSpec) Get(context.Context, *connect.Request[wire.GetSpecRequest]) (*connect.Response[wire.GetSpecResponse], error) {
	defer f.Lock()()
	if f.Spec == nil {
		f.Spec = []byte(`{"partitions":[{"name":"` + core.DefaultPartition + `","default":true}]}`)
	}
	return connect.NewResponse(&wire.GetSpecResponse{Spec: f.Spec, Index: 7, ChangedAtLevel: f.specLevel}), f.Refuse
}

func (f fakeSpec) Replace(_ context.Context, r *connect.Request[wire.ReplaceSpecRequest]) (*connect.Response[wire.ReplaceSpecResponse], error) {
	defer f.Lock()()
	if !r.Msg.GetDryRun() {
		f.Spec, f.specLevel = r.Msg.GetSpec(), f.Level
	}
	return connect.NewResponse(&wire.ReplaceSpecResponse{Index: r.Msg.GetSeen() + 1}), f.Refuse
}

func (f fakeSpec) Shares(context.Context, *connect.Request[wire.SharesRequest]) (*connect.Response[wire.SharesResponse], error) {
	defer f.Lock()()
	if f.FairShares != nil {
		return connect.NewResponse(&wire.SharesResponse{Shares: f.FairShares}), f.Refuse
	}
	return connect.NewResponse(&wire.SharesResponse{Shares: []*wire.FairShare{
		{Shares: 1, Part: 1, Cost: 7_200_000, PartUsed: 1},
		{Account: "physics", Depth: 1, Shares: 3, Part: 0.75, Cost: 7_200_000, PartUsed: 1},
		{Account: "physics", User: "ann", Depth: 2, Shares: 1, Part: 0.5, Cost: 7_200_000, PartUsed: 1, Factor: 0.5},
		{Account: "physics", User: "bob", Depth: 2, Shares: 1, Part: 0.5, Factor: 1},
	}}), f.Refuse
}

func (f fakeSpec) Limits(context.Context, *connect.Request[wire.LimitsRequest]) (*connect.Response[wire.LimitsResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(&wire.LimitsResponse{Limits: []*wire.LimitUsage{
		{Scope: "account", Name: "physics", Measure: "gres", Gres: "gpu:a100", Used: 2, Most: 8},
		{Scope: "license", Name: "matlab", Measure: "licenses", Most: 25},
		{Scope: "qos", Name: "debug", User: "ann", Measure: "memory_mib", Used: 512, Most: 4096},
	}}), f.Refuse
}
