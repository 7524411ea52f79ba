package controller

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/supervisor"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/wire"
)

// members is the membership as the API serves it.
type members struct{ *Controller }

var _ api.Members = members{}

// Members returns the Raft configuration, the leader first, then by name.
func (m members) Members() []*wire.MemberStatus { return m.memberStatuses(m.member.Status().Servers) }

// memberStatuses describes servers. What a server has not reported to this replica is taken from its last announcement
// as the leader.
func (c *Controller) memberStatuses(servers []consensus.Server) []*wire.MemberStatus {
	var list []*wire.MemberStatus
	for _, s := range servers {
		status := &wire.MemberStatus{
			ServerId: s.ID, Name: s.Name, RaftAddress: s.Address, ApiAddress: s.APIAddress, Version: s.Version,
			Voter: s.Voter, Leader: s.Leader, Role: s.Role(), Health: s.Health, MatchIndex: s.MatchIndex, Lag: s.Lag,
		}
		if !s.LastContact.IsZero() {
			status.LastContact = timestamppb.New(s.LastContact)
		}
		if announced, ok := c.store.View().Member(s.ID); ok && s.APIAddress == "" {
			status.ApiAddress, status.Version = announced.APIAddress, announced.Version
		}
		list = append(list, status)
	}
	return list
}

// Add takes in the controller that waits at an address.
func (m members) Add(ctx context.Context, raftAddress string) (*wire.MemberStatus, error) {
	server, err := m.member.AddServer(ctx, raftAddress)
	if err != nil {
		return nil, err
	}
	return m.memberStatuses([]consensus.Server{server})[0], nil
}

// Promote gives a member a vote.
func (m members) Promote(ctx context.Context, server string) error {
	return m.member.PromoteServer(ctx, server)
}

// Demote takes a member's vote.
func (m members) Demote(ctx context.Context, server string) error {
	return m.member.DemoteServer(ctx, server)
}

// Remove takes a member out of the cluster.
func (m members) Remove(ctx context.Context, server string) error {
	return m.member.RemoveServer(ctx, server)
}

// Transfer hands leadership over and returns the new leader's name.
func (m members) Transfer(ctx context.Context, server string) (string, error) {
	if err := m.member.TransferLeadership(ctx, server); err != nil {
		return "", err
	}
	successor, err := m.awaitSuccessor(ctx)
	if err != nil {
		return "", core.Errorf(core.Unknown, "leadership was transferred, but the new leader is not known yet: %w", err)
	}
	return successor, nil
}

// awaitSuccessor stays until another replica leads, and returns its name.
func (c *Controller) awaitSuccessor(ctx context.Context) (name string, err error) {
	for {
		leadership, changed := c.member.Leadership()
		if leadership.LeaderID != "" && !leadership.Leading {
			return leadership.LeaderName, nil
		}
		if !chans.Await(ctx, changed) {
			return "", ctx.Err()
		}
	}
}

// isRemoved reports whether this replica is no longer a member, and was not added again.
func (c *Controller) isRemoved() bool {
	word, _ := c.member.Ready()
	return word == consensus.ReadyRemoved
}

// leaveWhenRemoved stops the process once this replica is no longer a member, if the
// configuration says so. Else it waits, unready, until it is added again. It is a task.
func (c *Controller) leaveWhenRemoved(ctx context.Context, stop func()) error {
	if c.config.Raft.OnRemoved != config.OnRemovedWait && c.awaitRemoval(ctx) {
		if c.config.Raft.OnRemoved == config.OnRemovedRejoin {
			c.markRemoved()
		}
		c.log.Warn("stopping, because this controller is no longer a member of its cluster", "on_removed", c.config.Raft.OnRemoved)
		supervisor.EndStart()
		time.Sleep(answersTime) // the request to remove it may have come through this controller
		stop()
	}
	<-ctx.Done()
	return nil
}

// awaitRemoval returns true once this replica is no longer a member, false if ctx is
// done first.
func (c *Controller) awaitRemoval(ctx context.Context) bool {
	if !chans.Await(ctx, c.member.Removed()) {
		return false
	}
	for !c.isRemoved() { // as its state has it, which trails the news
		if !retry.Sleep(ctx, 20*time.Millisecond) {
			return false
		}
	}
	return true
}
