package client

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// Members lists the controllers, the leader first and the rest by name, and returns the time to compare their last
// contacts with. A stale read is less complete: only the leader tracks replication.
func (c *Client) Members(ctx context.Context, stale bool) (members []*wire.MemberStatus, at time.Time, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Members().List(ctx, connect.NewRequest(&wire.ListMembersRequest{Stale: stale}))
		if err == nil {
			members, at = response.Msg.GetMembers(), response.Msg.GetAt().AsTime()
		}
		return err
	})
	return members, at, err
}

// AddMember adds the controller that listens at raftAddress to the cluster as a non-voter.
func (c *Client) AddMember(ctx context.Context, raftAddress string) (*wire.MemberStatus, error) {
	var member *wire.MemberStatus
	err := write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		response, err := e.Members().Add(ctx, connect.NewRequest(&wire.AddMemberRequest{RaftAddress: raftAddress}))
		if err == nil {
			member = response.Msg.GetMember()
		}
		return err
	})
	return member, err
}

// PromoteMember makes a controller a voter. The server is its name, ID or Raft address.
func (c *Client) PromoteMember(ctx context.Context, server string) error {
	return write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		_, err := e.Members().Promote(ctx, connect.NewRequest(&wire.PromoteMemberRequest{Server: server}))
		return err
	})
}

// DemoteMember makes a controller a non-voter. The server is its name, ID or Raft address.
func (c *Client) DemoteMember(ctx context.Context, server string) error {
	return write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		_, err := e.Members().Demote(ctx, connect.NewRequest(&wire.DemoteMemberRequest{Server: server}))
		return err
	})
}

// RemoveMember removes a controller from the cluster. The server is its name, ID or Raft address. If the response is
// lost, as when the connected controller is the one removed, a retry that finds no such member counts as success.
func (c *Client) RemoveMember(ctx context.Context, server string) error {
	maybeApplied := false
	return write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		_, err := e.Members().Remove(ctx, connect.NewRequest(&wire.RemoveMemberRequest{Server: server}))
		kind := core.KindOf(rpc.FromStatus(err))
		if maybeApplied && kind == core.NotFound {
			return nil
		}
		maybeApplied = maybeApplied || kind == core.Unknown
		return err
	})
}

// TransferLeadership transfers leadership to a voter, or to the most up-to-date one if server is empty, and returns
// the new leader's name.
func (c *Client) TransferLeadership(ctx context.Context, server string) (leader string, err error) {
	err = write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		response, err := e.Members().Transfer(ctx, connect.NewRequest(&wire.TransferLeadershipRequest{Server: server}))
		if err == nil {
			leader = response.Msg.GetLeader()
		}
		return err
	})
	return leader, err
}

// Status returns the status of the first controller that responds, and its view of the cluster.
func (c *Client) Status(ctx context.Context) (*wire.StatusResponse, error) {
	var status *wire.StatusResponse
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Cluster().Status(ctx, connect.NewRequest(&wire.StatusRequest{}))
		if err == nil {
			status = response.Msg
		}
		return err
	})
	return status, err
}
