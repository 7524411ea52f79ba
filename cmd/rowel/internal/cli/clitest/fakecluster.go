package clitest

import (
	"context"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

type fakeNodes struct{ *FakeAPI }

func (f fakeNodes) List(context.Context, *connect.Request[wire.ListNodesRequest]) (*connect.Response[wire.ListNodesResponse], error) {
	defer f.Lock()()
	response := &wire.ListNodesResponse{Loads: f.loads}
	for _, n := range f.Nodes {
		response.Nodes = append(response.Nodes, wire.FromNode(n))
	}
	return connect.NewResponse(response), f.Refuse
}

func (f fakeNodes) Get(context.Context, *connect.Request[wire.GetNodeRequest]) (*connect.Response[wire.GetNodeResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(&wire.GetNodeResponse{
		Node: wire.FromNode(f.Nodes[0]), Jobs: f.wireJobs(), LoadAverage: 1.5, HeardAt: timestamppb.New(Now),
		ClockSkew: durationpb.New(-2 * time.Millisecond), Lacks: []string{"jobs are not limited"},
		Checks: f.Checks,
	}), f.Refuse
}

func (f fakeNodes) Drain(_ context.Context, r *connect.Request[wire.DrainRequest]) (*connect.Response[wire.DrainResponse], error) {
	defer f.Lock()()
	f.Drained = r.Msg
	return connect.NewResponse(&wire.DrainResponse{}), f.Refuse
}

func (f fakeNodes) Resume(_ context.Context, r *connect.Request[wire.ResumeRequest]) (*connect.Response[wire.ResumeResponse], error) {
	defer f.Lock()()
	f.Resumed = r.Msg
	return connect.NewResponse(&wire.ResumeResponse{Notes: f.Notes}), f.Refuse
}

func (f fakeCluster) Events(_ context.Context, r *connect.Request[wire.EventsRequest], stream *connect.ServerStream[wire.EventsResponse]) error {
	return stream.Send(&wire.EventsResponse{Events: []*wire.Event{
		{At: timestamppb.New(Now), Kind: "job", Name: "7", State: "RUNNING", Text: "on n[1-2]", User: "alice", Partition: "main"},
		{At: timestamppb.New(Now), Kind: "node", Name: "n2", State: "DRAINED", Text: "replacing the fan"},
	}})
}

type fakeCluster struct{ *FakeAPI }

func (f fakeCluster) Status(context.Context, *connect.Request[wire.StatusRequest]) (*connect.Response[wire.StatusResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(f.ClusterStatus), f.Refuse
}

// fakeMembers is the membership of the fake controller: it takes every change.
type fakeMembers struct{ *FakeAPI }

var _ wireconnect.MemberServiceHandler = fakeMembers{}

func (f fakeMembers) List(_ context.Context, r *connect.Request[wire.ListMembersRequest]) (*connect.Response[wire.ListMembersResponse], error) {
	defer f.Lock()()
	f.MemberCalls = append(f.MemberCalls, "list "+r.Msg.String())
	return connect.NewResponse(&wire.ListMembersResponse{Members: f.Members, At: timestamppb.New(Now)}), f.Refuse
}

func (f fakeMembers) Add(_ context.Context, r *connect.Request[wire.AddMemberRequest]) (*connect.Response[wire.AddMemberResponse], error) {
	defer f.Lock()()
	f.MemberCalls = append(f.MemberCalls, "add "+r.Msg.GetRaftAddress())
	return connect.NewResponse(&wire.AddMemberResponse{Member: fourMembers()[3]}), f.Refuse
}

func (f fakeMembers) Promote(_ context.Context, r *connect.Request[wire.PromoteMemberRequest]) (*connect.Response[wire.PromoteMemberResponse], error) {
	defer f.Lock()()
	f.MemberCalls = append(f.MemberCalls, "promote "+r.Msg.GetServer())
	return connect.NewResponse(&wire.PromoteMemberResponse{}), f.Refuse
}

func (f fakeMembers) Demote(_ context.Context, r *connect.Request[wire.DemoteMemberRequest]) (*connect.Response[wire.DemoteMemberResponse], error) {
	defer f.Lock()()
	f.MemberCalls = append(f.MemberCalls, "demote "+r.Msg.GetServer())
	return connect.NewResponse(&wire.DemoteMemberResponse{}), f.Refuse
}

func (f fakeMembers) Remove(_ context.Context, r *connect.Request[wire.RemoveMemberRequest]) (*connect.Response[wire.RemoveMemberResponse], error) {
	defer f.Lock()()
	f.MemberCalls = append(f.MemberCalls, "remove "+r.Msg.GetServer())
	return connect.NewResponse(&wire.RemoveMemberResponse{}), f.Refuse
}

func (f fakeMembers) Transfer(_ context.Context, r *connect.Request[wire.TransferLeadershipRequest]) (*connect.Response[wire.TransferLeadershipResponse], error) {
	defer f.Lock()()
	f.MemberCalls = append(f.MemberCalls, "transfer "+r.Msg.GetServer())
	return connect.NewResponse(&wire.TransferLeadershipResponse{Leader: "ctl-2"}), f.Refuse
}
