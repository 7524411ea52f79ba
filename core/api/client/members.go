package client

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// Members returns the cluster's controllers as the leader knows them, the leader first,
// then by name, and the time that their last contacts are to be compared with. stale asks
// the first controller that answers instead, which knows less.
func (c *Client) Members(ctx context.Context, stale bool) (members []*wire.MemberStatus, at time.Time, err error) {
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Members.List(ctx, connect.NewRequest(&wire.ListMembersRequest{Stale: stale}))
		if err == nil {
			members, at = response.Msg.GetMembers(), response.Msg.GetAt().AsTime()
		}
		return err
	})
	return members, at, err
}

// AddMember takes in the controller that waits at a Raft address, as a non-voter.
func (c *Client) AddMember(ctx context.Context, raftAddress string) (*wire.MemberStatus, error) {
	var member *wire.MemberStatus
	err := c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		response, err := s.Members.Add(ctx, connect.NewRequest(&wire.AddMemberRequest{RaftAddress: raftAddress}))
		if err == nil {
			member = response.Msg.GetMember()
		}
		return err
	})
	return member, err
}

// PromoteMember gives a controller a vote. It is named by its name, its ID or its Raft
// address, here and below.
func (c *Client) PromoteMember(ctx context.Context, server string) error {
	return c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		_, err := s.Members.Promote(ctx, connect.NewRequest(&wire.PromoteMemberRequest{Server: server}))
		return err
	})
}

// DemoteMember takes a controller's vote. It stays a member.
func (c *Client) DemoteMember(ctx context.Context, server string) error {
	return c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		_, err := s.Members.Demote(ctx, connect.NewRequest(&wire.DemoteMemberRequest{Server: server}))
		return err
	})
}

// RemoveMember takes a controller out of the cluster. The one that was asked may be the
// one that goes, and its answer with it: then another one is asked, and no such member
// means that it is done.
func (c *Client) RemoveMember(ctx context.Context, server string) error {
	perhapsDone := false
	return c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		_, err := s.Members.Remove(ctx, connect.NewRequest(&wire.RemoveMemberRequest{Server: server}))
		kind := core.KindOf(rpc.FromStatus(err))
		if perhapsDone && kind == core.NotFound {
			return nil
		}
		perhapsDone = perhapsDone || kind == core.Unknown
		return err
	})
}

// TransferLeadership hands leadership to a voter, "" for the one that holds most of the
// log, and returns the name of who leads then.
func (c *Client) TransferLeadership(ctx context.Context, server string) (leader string, err error) {
	err = c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		response, err := s.Members.Transfer(ctx, connect.NewRequest(&wire.TransferLeadershipRequest{Server: server}))
		if err == nil {
			leader = response.Msg.GetLeader()
		}
		return err
	})
	return leader, err
}

// Status returns what the first controller that answers says of itself and the cluster.
func (c *Client) Status(ctx context.Context) (*wire.StatusResponse, error) {
	var status *wire.StatusResponse
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Cluster.Status(ctx, connect.NewRequest(&wire.StatusRequest{}))
		if err == nil {
			status = response.Msg
		}
		return err
	})
	return status, err
}
