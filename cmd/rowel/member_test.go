package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// fakeMembers is the membership of the fake controller: it takes every change.
type fakeMembers struct{ *fakeAPI }

var _ wireconnect.MemberServiceHandler = fakeMembers{}

func (f fakeMembers) List(_ context.Context, r *connect.Request[wire.ListMembersRequest]) (*connect.Response[wire.ListMembersResponse], error) {
	defer f.lock()()
	f.memberCalls = append(f.memberCalls, "list "+r.Msg.String())
	return connect.NewResponse(&wire.ListMembersResponse{Members: f.members, At: timestamppb.New(testNow)}), f.refuse
}

func (f fakeMembers) Add(_ context.Context, r *connect.Request[wire.AddMemberRequest]) (*connect.Response[wire.AddMemberResponse], error) {
	defer f.lock()()
	f.memberCalls = append(f.memberCalls, "add "+r.Msg.GetRaftAddress())
	return connect.NewResponse(&wire.AddMemberResponse{Member: fourMembers()[3]}), f.refuse
}

func (f fakeMembers) Promote(_ context.Context, r *connect.Request[wire.PromoteMemberRequest]) (*connect.Response[wire.PromoteMemberResponse], error) {
	defer f.lock()()
	f.memberCalls = append(f.memberCalls, "promote "+r.Msg.GetServer())
	return connect.NewResponse(&wire.PromoteMemberResponse{}), f.refuse
}

func (f fakeMembers) Demote(_ context.Context, r *connect.Request[wire.DemoteMemberRequest]) (*connect.Response[wire.DemoteMemberResponse], error) {
	defer f.lock()()
	f.memberCalls = append(f.memberCalls, "demote "+r.Msg.GetServer())
	return connect.NewResponse(&wire.DemoteMemberResponse{}), f.refuse
}

func (f fakeMembers) Remove(_ context.Context, r *connect.Request[wire.RemoveMemberRequest]) (*connect.Response[wire.RemoveMemberResponse], error) {
	defer f.lock()()
	f.memberCalls = append(f.memberCalls, "remove "+r.Msg.GetServer())
	return connect.NewResponse(&wire.RemoveMemberResponse{}), f.refuse
}

func (f fakeMembers) Transfer(_ context.Context, r *connect.Request[wire.TransferLeadershipRequest]) (*connect.Response[wire.TransferLeadershipResponse], error) {
	defer f.lock()()
	f.memberCalls = append(f.memberCalls, "transfer "+r.Msg.GetServer())
	return connect.NewResponse(&wire.TransferLeadershipResponse{Leader: "ctl-2"}), f.refuse
}

// fourMembers is a cluster with one server in each role, as its leader knows it.
func fourMembers() []*wire.MemberStatus {
	ago := func(d time.Duration) *timestamppb.Timestamp { return timestamppb.New(testNow.Add(-d)) }
	return []*wire.MemberStatus{
		{
			ServerId: "ctl-1#aaaa", Name: "ctl-1", RaftAddress: "10.0.0.1:6821", ApiAddress: "10.0.0.1:6817", Voter: true, Leader: true,
			Role: "leader", Version: "v1.0.0", Health: "ok", LastContact: ago(0), MatchIndex: 1200,
		},
		{
			ServerId: "ctl-2#bbbb", Name: "ctl-2", RaftAddress: "10.0.0.2:6821", ApiAddress: "10.0.0.2:6817", Voter: true,
			Role: "voter", Version: "v1.0.0", Health: "unreachable", LastContact: ago(75 * time.Second), MatchIndex: 880, Lag: 320,
		},
		{
			ServerId: "ctl-3#cccc", Name: "ctl-3", RaftAddress: "10.0.0.3:6821", ApiAddress: "10.0.0.3:6817",
			Role: "standby", Version: "v0.9.0", Health: "ok", LastContact: ago(42 * time.Millisecond), MatchIndex: 1200,
		},
		{
			ServerId: "ctl-4#dddd", Name: "ctl-4", RaftAddress: "10.0.0.4:6821",
			Role: "non-voter", Health: "unreachable", Lag: 1200,
		},
	}
}

func TestMemberListShowsRoleHealthAndLag(t *testing.T) {
	want := `NAME  ROLE      HEALTH      CONTACT MATCH  LAG VERSION RAFT          API           SERVER-ID
ctl-1 leader    ok               0s  1200    0 v1.0.0  10.0.0.1:6821 10.0.0.1:6817 ctl-1#aaaa
ctl-2 voter     unreachable   1m15s   880  320 v1.0.0  10.0.0.2:6821 10.0.0.2:6817 ctl-2#bbbb
ctl-3 standby   ok             42ms  1200    0 v0.9.0  10.0.0.3:6821 10.0.0.3:6817 ctl-3#cccc
ctl-4 non-voter unreachable   never     0 1200         10.0.0.4:6821               ctl-4#dddd
`
	if diff := cmp.Diff(want, populated(t).run(t, "member", "list").ok(t)); diff != "" {
		t.Error(diff)
	}
}

func TestMemberListOfAFollowerClaimsNothingItDoesNotKnow(t *testing.T) {
	f := newFakeAPI(t)
	f.members = []*wire.MemberStatus{{
		ServerId: "ctl-1#aaaa", Name: "ctl-1", RaftAddress: "10.0.0.1:6821", Voter: true, Role: "voter", Health: "unknown",
	}}
	want := `ctl-1 voter unknown - - -  10.0.0.1:6821  ctl-1#aaaa
`
	if diff := cmp.Diff(want, f.run(t, "member", "list", "--stale", "--noheader").ok(t)); diff != "" {
		t.Error(diff)
	}
	if len(f.memberCalls) != 1 || !strings.Contains(f.memberCalls[0], "stale:true") {
		t.Errorf("the controller was asked %q", f.memberCalls)
	}
}

func TestMemberChangesNameTheServerAsItWasGiven(t *testing.T) {
	f := populated(t)
	for words, want := range map[string]string{
		"member add ctl-4.example.org:6821":   "Added ctl-4#dddd at 10.0.0.4:6821 as a non-voter\n",
		"member promote ctl-3":                "Promoted ctl-3\n",
		"member demote ctl-3#cccc":            "Demoted ctl-3#cccc\n",
		"member remove ctl-2.example.org:682": "Removed ctl-2.example.org:682\n",
		"member transfer ctl-2":               "ctl-2 is now the leader\n",
		"member transfer":                     "ctl-2 is now the leader\n",
	} {
		f.memberCalls = nil
		if got := f.run(t, strings.Fields(words)...).ok(t); got != want {
			t.Errorf("%s prints %q, want %q", words, got, want)
		}
		if asked := strings.TrimSpace(strings.Join(f.memberCalls, ", ")); "member "+asked != words {
			t.Errorf("%s asks the controller to %s", words, asked)
		}
	}
}

func TestMemberRefusalIsOneSentenceAndItsExitCode(t *testing.T) {
	f := newFakeAPI(t)
	f.refuse = connect.NewError(connect.CodeFailedPrecondition, errSaid)
	f.run(t, "member", "remove", "ctl-2").fails(t, 1, "rowel: what the controller said\n")
	f.refuse = connect.NewError(connect.CodePermissionDenied, errSaid)
	f.run(t, "member", "transfer").fails(t, 1, "rowel: what the controller said\n")
}
