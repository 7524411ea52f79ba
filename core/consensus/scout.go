package consensus

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// scout looks for the others when Raft has lost them: this server has no leader, or it
// is not where the cluster's configuration says. It asks the addresses of the
// configuration and the seeds who is there, so that Raft finds servers that moved, this
// server learns that it was removed, and the leader learns where this server is.
type scout struct {
	member *Member
	logged string // only run
}

// run looks every now and then until ctx is done.
func (s *scout) run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := s.member.cfg.Timing.Poll
		if r := s.member.server.Raft.Load(); r != nil && s.needed(r) {
			s.look(r)
			pause = s.member.cfg.Timing.scoutPause()
		}
		retry.Sleep(ctx, pause)
	}
}

func (s *scout) needed(r *raft.Raft) bool {
	m := s.member
	if m.server.Failure.Failed() || r.State() == raft.Leader {
		return false
	}
	return !m.isFollowing(r) || s.hasMoved(r)
}

// hasMoved reports whether the configuration has this server at another address.
func (s *scout) hasMoved(r *raft.Raft) bool {
	self, found := raftstate.Latest(r).Find(s.member.ServerID())
	return found && raftstate.AddressOf(self) != s.member.cfg.Advertise
}

func (s *scout) look(r *raft.Raft) {
	m := s.member
	known := raftstate.Latest(r)
	addresses := slices.Clone(m.cfg.Peers)
	for _, server := range known.Servers {
		addresses = append(addresses, raftstate.AddressOf(server))
	}
	slices.Sort(addresses)
	found := m.client.Survey(slices.Compact(addresses))
	for _, answer := range found {
		if answer.Err == nil && answer.Cluster == m.ClusterID() && !m.client.IsSelf(answer.Reply) {
			m.hear(answer.Cluster, answer.Members)
		}
	}
	s.learn(known, found)
	if s.hasMoved(r) {
		s.announce(found)
	}
}

// learn notes which servers answer elsewhere than where they should be. A server that is
// where it should be is not looked for elsewhere: what answers there is a copy of it.
func (s *scout) learn(known raftstate.Configuration, found []local.Answer) {
	m := s.member
	home := make(map[string]bool)
	for _, answer := range found {
		if server, listed := known.Find(answer.ServerID); listed && answer.Err == nil && raftstate.AddressOf(server) == answer.Target {
			home[answer.ServerID] = true
			m.stream.Peers.ClearAltAddress(answer.ServerID)
		}
	}
	for _, answer := range found {
		_, listed := known.Find(answer.ServerID)
		if answer.Err != nil || !listed || home[answer.ServerID] || answer.Cluster != m.ClusterID() {
			continue
		}
		if answer.ServerID == m.ServerID() {
			if !m.client.IsSelf(answer.Reply) {
				s.warn(fmt.Sprintf("a copy of this controller's store runs at %s: empty one of the two data directories", answer.Target))
			}
			continue
		}
		m.stream.Peers.SetAltAddress(answer.ServerID, answer.Target)
	}
}

// announce tells the leader where this server is.
func (s *scout) announce(found []local.Answer) {
	m := s.member
	for _, answer := range found {
		if answer.Err != nil || !answer.Leading || answer.Cluster != m.ClusterID() {
			continue
		}
		if _, err := m.stream.Call(answer.Target, transport.PurposeJoin, m.client.Hello(answer.Target)); err != nil {
			s.warn(fmt.Sprintf("the leader rejected this controller's new address %s: %v", m.cfg.Advertise, err))
		}
		return
	}
}

// warn logs a message once until it changes.
func (s *scout) warn(message string) {
	if message != s.logged {
		s.logged = message
		s.member.logger.Warn("cannot rejoin the cluster", "reason", message)
	}
}
