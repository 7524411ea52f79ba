package api

import (
	"context"
	"net"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Members is what the server asks of the replica about the cluster's controllers. A
// server is named by its name, its ID or its Raft address. Changes fail with NotLeader
// where this replica does not lead, and say why otherwise: NotFound, Conflict, or
// Unknown for what may yet happen.
type Members interface {
	// Members returns the Raft configuration, the leader first, then by name.
	Members() []*wire.MemberStatus
	Add(ctx context.Context, raftAddress string) (*wire.MemberStatus, error)
	Promote(ctx context.Context, server string) error
	Demote(ctx context.Context, server string) error
	Remove(ctx context.Context, server string) error
	// Transfer hands leadership to a voter, "" for the one that holds most of the log, and returns the new leader's
	// name.
	Transfer(ctx context.Context, server string) (leader string, err error)
}

// memberLimit bounds a change of the membership, a hand-over of leadership included.
const memberLimit = 20 * time.Second

// withinMemberLimit is how long a change of the membership is waited for: not only while
// the same controller leads, because the change may be that another one does.
func withinMemberLimit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, memberLimit)
}

// changeMembers has the leader change the membership. done returns the reply if the change is in effect, or nil. It is
// given the member that the request names, if there is one, and the leader that got the first attempt.
func changeMembers[C, Q, A any](
	ctx context.Context, s *Server, request *connect.Request[Q], remote method[C, Q, A],
	done func(member *wire.MemberStatus, firstLeader string) *A, change func(context.Context, *Q) (*A, error),
) (*connect.Response[A], error) {
	return onLeaderWithin(ctx, s, withinMemberLimit, request, remote, func(ctx context.Context, id identity, q *Q) (*A, error) {
		ctx, cancel := withinMemberLimit(ctx)
		defer cancel()
		server := serverOf(q)
		if id.request != nil && server != "" {
			id.request.target = "controller " + server
		}
		// The change is no command, so it cannot carry a receipt. One from before it tells a repeat from a mistake.
		const begun = "begun"
		w, first := writeOf(ctx), &wire.TransferLeadershipResponse{Leader: s.config.Name}
		repeated := w != nil && w.receipt(begun) != nil && w.decode(w.receipt(begun), first) == nil
		inEffect := func() *A { return done(s.member(server), first.GetLeader()) }
		if answer := inEffect(); answer != nil && repeated {
			return answer, nil
		} else if answer == nil && !repeated && w != nil {
			w.tryRecord(ctx, begun, first)
		}
		answer, err := change(ctx, q)
		if err == nil {
			s.log.Info("membership changed", "call", request.Spec().Procedure, "member", server, "user", id.User)
		} else if meanwhile := inEffect(); meanwhile != nil && repeated {
			return meanwhile, nil
		}
		return answer, err
	})
}

// member returns the member with a name, an ID or a Raft address, or nil.
func (s *Server) member(server string) *wire.MemberStatus {
	for _, m := range s.config.Members.Members() {
		if server != "" && (m.GetName() == server || m.GetServerId() == server || m.GetRaftAddress() == server) {
			return m
		}
	}
	return nil
}

// replyIf returns an empty reply, or nil.
func replyIf[A any](done bool) *A {
	if done {
		return new(A)
	}
	return nil
}

// serverOf returns which controller a request is about, "" if it leaves that open.
func serverOf(request any) string {
	switch q := request.(type) {
	case interface{ GetServer() string }:
		return q.GetServer()
	case interface{ GetRaftAddress() string }:
		return q.GetRaftAddress()
	}
	return ""
}

// List lists the members. It takes no barrier, because a leader that is losing its quorum must still show which members
// do not answer.
func (s memberService) List(ctx context.Context, request *connect.Request[wire.ListMembersRequest]) (*connect.Response[wire.ListMembersResponse], error) {
	list := func() *wire.ListMembersResponse {
		return &wire.ListMembersResponse{Members: s.server.config.Members.Members(), At: timestamppb.Now()}
	}
	if request.Msg.GetStale() {
		return connect.NewResponse(list()), nil
	}
	return onLeader(ctx, s.server, request, wireconnect.MemberServiceClient.List,
		func(context.Context, identity, *wire.ListMembersRequest) (*wire.ListMembersResponse, error) {
			return list(), nil
		})
}

// Add takes in the controller that waits at an address.
func (s memberService) Add(ctx context.Context, request *connect.Request[wire.AddMemberRequest]) (*connect.Response[wire.AddMemberResponse], error) {
	return changeMembers(ctx, s.server, request, wireconnect.MemberServiceClient.Add,
		func(m *wire.MemberStatus, _ string) *wire.AddMemberResponse {
			if m == nil {
				return nil
			}
			return &wire.AddMemberResponse{Member: m}
		},
		func(ctx context.Context, q *wire.AddMemberRequest) (*wire.AddMemberResponse, error) {
			if host, port, err := net.SplitHostPort(q.GetRaftAddress()); err != nil || host == "" || port == "" {
				return nil, core.Refuse(core.Invalid, "raft_address_invalid", q.GetRaftAddress())
			}
			member, err := s.server.config.Members.Add(ctx, q.GetRaftAddress())
			return &wire.AddMemberResponse{Member: member}, err
		})
}

// Promote gives a member a vote.
func (s memberService) Promote(ctx context.Context, request *connect.Request[wire.PromoteMemberRequest]) (*connect.Response[wire.PromoteMemberResponse], error) {
	return changeMembers(ctx, s.server, request, wireconnect.MemberServiceClient.Promote,
		func(m *wire.MemberStatus, _ string) *wire.PromoteMemberResponse {
			return replyIf[wire.PromoteMemberResponse](m.GetVoter())
		},
		func(ctx context.Context, q *wire.PromoteMemberRequest) (*wire.PromoteMemberResponse, error) {
			return &wire.PromoteMemberResponse{}, s.server.config.Members.Promote(ctx, q.GetServer())
		})
}

// Demote takes a member's vote.
func (s memberService) Demote(ctx context.Context, request *connect.Request[wire.DemoteMemberRequest]) (*connect.Response[wire.DemoteMemberResponse], error) {
	return changeMembers(ctx, s.server, request, wireconnect.MemberServiceClient.Demote,
		func(m *wire.MemberStatus, _ string) *wire.DemoteMemberResponse {
			return replyIf[wire.DemoteMemberResponse](m.GetRole() == "standby")
		},
		func(ctx context.Context, q *wire.DemoteMemberRequest) (*wire.DemoteMemberResponse, error) {
			return &wire.DemoteMemberResponse{}, s.server.config.Members.Demote(ctx, q.GetServer())
		})
}

// Remove takes a member out of the cluster.
func (s memberService) Remove(ctx context.Context, request *connect.Request[wire.RemoveMemberRequest]) (*connect.Response[wire.RemoveMemberResponse], error) {
	return changeMembers(ctx, s.server, request, wireconnect.MemberServiceClient.Remove,
		func(m *wire.MemberStatus, _ string) *wire.RemoveMemberResponse {
			return replyIf[wire.RemoveMemberResponse](m == nil)
		},
		func(ctx context.Context, q *wire.RemoveMemberRequest) (*wire.RemoveMemberResponse, error) {
			return &wire.RemoveMemberResponse{}, s.server.config.Members.Remove(ctx, q.GetServer())
		})
}

// Transfer hands leadership to another voter.
func (s memberService) Transfer(ctx context.Context, request *connect.Request[wire.TransferLeadershipRequest]) (*connect.Response[wire.TransferLeadershipResponse], error) {
	return changeMembers(ctx, s.server, request, wireconnect.MemberServiceClient.Transfer,
		func(m *wire.MemberStatus, firstLeader string) *wire.TransferLeadershipResponse {
			if self := s.server.config.Name; self != firstLeader && (m == nil || m.GetName() == self) {
				return &wire.TransferLeadershipResponse{Leader: self}
			}
			return nil
		},
		func(ctx context.Context, q *wire.TransferLeadershipRequest) (*wire.TransferLeadershipResponse, error) {
			leader, err := s.server.config.Members.Transfer(ctx, q.GetServer())
			return &wire.TransferLeadershipResponse{Leader: leader}, err
		})
}
