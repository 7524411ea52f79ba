package client

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Members lists the controllers, the leader first and the rest by name, and returns the time to compare their last
// contacts with. A stale read is less complete: only the leader tracks replication.
func (c *Client) Members(ctx context.Context, stale bool) (members []*wire.MemberStatus, at time.Time, err error) {
	response, err := callMemberList(ctx, c, &wire.ListMembersRequest{Stale: stale})
	if err != nil {
		return nil, at, err
	}
	return response.GetMembers(), response.GetAt().AsTime(), nil
}

// AddMember adds the controller that listens at raftAddress to the cluster as a non-voter.
func (c *Client) AddMember(ctx context.Context, raftAddress string) (*wire.MemberStatus, error) {
	response, err := callMemberAdd(ctx, c, &wire.AddMemberRequest{RaftAddress: raftAddress})
	return response.GetMember(), err
}

// PromoteMember makes a controller a voter. The server is its name, ID or Raft address.
func (c *Client) PromoteMember(ctx context.Context, server string) error {
	_, err := callMemberPromote(ctx, c, &wire.PromoteMemberRequest{Server: server})
	return err
}

// DemoteMember makes a controller a non-voter. The server is its name, ID or Raft address.
func (c *Client) DemoteMember(ctx context.Context, server string) error {
	_, err := callMemberDemote(ctx, c, &wire.DemoteMemberRequest{Server: server})
	return err
}

// RemoveMember removes a controller from the cluster. The server is its name, ID or Raft address. If the response is
// lost, as when the connected controller is the one removed, a retry that finds no such member counts as success.
func (c *Client) RemoveMember(ctx context.Context, server string) error {
	maybeApplied := false
	return attemptCall(ctx, c, wireconnect.MemberServiceRemoveProcedure, func(ctx context.Context, e *endpoint) error {
		_, err := e.MemberService().Remove(ctx, connect.NewRequest(&wire.RemoveMemberRequest{Server: server}))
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
	response, err := callMemberTransfer(ctx, c, &wire.TransferLeadershipRequest{Server: server})
	return response.GetLeader(), err
}

// Status returns the status of the first controller that responds, and its view of the cluster.
func (c *Client) Status(ctx context.Context) (*wire.StatusResponse, error) {
	return callClusterStatus(ctx, c, &wire.StatusRequest{})
}
