package consensus

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// succession shortens the time without a leader after the leader's process has ended and
// its machine has not: a crash, a kill, an exit after a death. Raft can only wait for
// heartbeats that do not come, for a timeout or two. But a port that refuses connections
// says at once that nobody is there, and a follower that hears it campaigns.
type succession struct {
	member *Member
	asked  time.Time // when the leader's port was last tried; only run
	leader led       // the last one that was followed; only run
}

const (
	successionEvery = 25 * time.Millisecond
	portEvery       = 100 * time.Millisecond // between two tries of a silent leader's port
	portTimeout     = 100 * time.Millisecond // of one try; no answer is no refusal
	voteTime        = 100 * time.Millisecond // for a candidate to store its term and ask for votes
)

// run looks at the leader again and again until ctx is done.
func (s *succession) run(ctx context.Context) {
	for ctx.Err() == nil {
		retry.Sleep(ctx, max(successionEvery, s.leaseLeft()))
		leader, rank, silent := s.silentLeader()
		if !silent || time.Since(s.asked) < portEvery {
			continue
		}
		s.asked = time.Now()
		if !s.isRefusing(ctx, leader) {
			continue
		}
		// Followers take turns, because a split vote costs an election timeout. They miss the leader at times that
		// differ by up to a fifth of the heartbeat timeout.
		retry.Sleep(ctx, time.Duration(rank)*(s.member.cfg.Timing.Heartbeat/5+voteTime))
		if still, _, silent := s.silentLeader(); silent && still == leader {
			s.member.logger.Info("the leader's port refuses connections: starting an election", "leader", leader.name, "addr", leader.address)
			s.member.campaign(ctx)
		}
	}
}

// leaseLeft returns the earliest time from now at which a leader can have been silent for a whole lease.
func (s *succession) leaseLeft() time.Duration {
	lease := s.member.cfg.Timing.LeaderLease
	r := s.member.server.Raft.Load()
	if r == nil || r.State() != raft.Follower {
		return lease
	}
	if _, leader := r.LeaderWithID(); leader == "" && time.Since(r.LastContact()) > lease {
		return lease
	}
	return lease - time.Since(r.LastContact())
}

// led is a leadership as a follower knows it.
type led struct {
	id, name, address string
	term              uint64
}

// silentLeader returns the leader that this server has not heard from for Timing.LeaderLease,
// and this server's place among the other voters. It returns false if this server cannot
// succeed the leader: it is not ready, has no vote or is no follower.
func (s *succession) silentLeader() (leader led, rank int, silent bool) {
	m := s.member
	r := m.server.Raft.Load()
	if r == nil || r.State() != raft.Follower {
		s.leader = led{}
		return led{}, 0, false
	}
	if address, id := r.LeaderWithID(); id != "" {
		s.leader = led{string(id), identity.NameOf(string(id)), string(raftstate.Plain(address)), r.CurrentTerm()}
	}
	if _, ready := m.Ready(); !ready || s.leader.id == "" || time.Since(r.LastContact()) < m.cfg.Timing.LeaderLease {
		return led{}, 0, false
	}
	others := slices.DeleteFunc(m.committed.Get().Voters(), func(id string) bool { return id == s.leader.id })
	slices.SortStableFunc(others, m.paths.matrix(m.committed.Get()).CompareStorage)
	rank = slices.Index(others, m.ServerID())
	// Each earlier voter may have campaigned with too short a log, which raises the term and makes raft forget the leader.
	return s.leader, rank, rank >= 0 && r.CurrentTerm() <= s.leader.term+uint64(rank)
}

// isRefusing reports whether nobody listens at the leader's address. Anything but a
// refusal may be the network's doing.
func (s *succession) isRefusing(ctx context.Context, leader led) bool {
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	conn, err := s.member.cfg.Dial(ctx, leader.address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// campaign makes this server stand for election as if its leader had asked it to: the
// other followers vote although they have not missed the leader yet. A vote still goes
// only to who holds every committed entry.
func (m *Member) campaign(ctx context.Context) {
	m.transport().Deliver(ctx, raft.RPC{Command: campaignRequest(), RespChan: make(chan raft.RPCResponse, 1)})
}

// campaignRequest makes its recipient start an election at once.
func campaignRequest() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
}
