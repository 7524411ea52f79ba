package election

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
	*Manager
	asked  time.Time // when the leader's port was last tried; only run
	leader led       // the last one that was followed; only run
}

const (
	successionEvery = 25 * time.Millisecond
	portEvery       = 100 * time.Millisecond // between two tries of a silent leader's port
	portTimeout     = 100 * time.Millisecond // of one try; no answer is no refusal
	voteTime        = 100 * time.Millisecond // for a candidate to store its term and ask for votes
)

// Run looks at the leader again and again until ctx is done.
func (m *Manager) Run(ctx context.Context) {
	s := &succession{Manager: m}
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
		retry.Sleep(ctx, time.Duration(rank)*(s.HeartbeatTimeout/5+voteTime))
		if still, _, silent := s.silentLeader(); silent && still == leader {
			s.Logger.Info("the leader's port refuses connections: starting an election", "leader", leader.name, "addr", leader.address)
			s.Campaign(ctx)
		}
	}
}

// leaseLeft returns the earliest time from now at which a leader can have been silent for a whole lease.
func (s *succession) leaseLeft() time.Duration {
	lease := s.LeaderLease
	r := s.Server.Raft.Load()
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
	r := s.Server.Raft.Load()
	if r == nil || r.State() != raft.Follower {
		s.leader = led{}
		return led{}, 0, false
	}
	if address, id := r.LeaderWithID(); id != "" {
		s.leader = led{string(id), identity.NameOf(string(id)), string(raftstate.Plain(address)), r.CurrentTerm()}
	}
	if _, ready := s.Server.Ready(); !ready || s.leader.id == "" || time.Since(r.LastContact()) < s.LeaderLease {
		return led{}, 0, false
	}
	others := slices.DeleteFunc(s.Committed.Get().Voters(), func(id string) bool { return id == s.leader.id })
	slices.SortStableFunc(others, s.Matrix(s.Committed.Get()).CompareStorage)
	rank = slices.Index(others, s.Server.ID)
	// Each earlier voter may have campaigned with too short a log, which raises the term and makes raft forget the leader.
	return s.leader, rank, rank >= 0 && r.CurrentTerm() <= s.leader.term+uint64(rank)
}

// isRefusing reports whether nobody listens at the leader's address. Anything but a
// refusal may be the network's doing.
func (s *succession) isRefusing(ctx context.Context, leader led) bool {
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	conn, err := s.Dial(ctx, leader.address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// Campaign makes this server stand for election as if its leader had asked it to: the
// other followers vote although they have not missed the leader yet. A vote still goes
// only to who holds every committed entry.
func (m *Manager) Campaign(ctx context.Context) {
	m.Transport().Deliver(ctx, raft.RPC{Command: campaignRequest(), RespChan: make(chan raft.RPCResponse, 1)})
}

// campaignRequest makes its recipient start an election at once.
func campaignRequest() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
}

// FilterVotes lets a request for a vote pass where only a silent leader stands in its way.
//
// A server that knows a leader refuses to vote, so that one that lost contact deposes nobody (Raft
// dissertation, 4.2.3). raft v1.8.0 forgets a leader when a timer of its own has run out, up to three heartbeat
// timeouts after the last word, and a candidate needs a majority that has. Here a leader counts as lost after
// Timing.LeaderLease. This is about when there is an
// election; who can win it is left to raft, except for withholdsVote and outranks.
func (m *Manager) FilterVotes(rpc raft.RPC, heard time.Time) raft.RPC {
	r := m.Server.Raft.Load()
	if request, is := rpc.Command.(*raft.RequestPreVoteRequest); is && r != nil &&
		(m.withholdsVote(r, string(request.ID), heard) || m.outranks(r, request, heard)) {
		rpc.Command = &raft.RequestPreVoteRequest{RPCHeader: request.RPCHeader} // raft refuses term 0
		return rpc
	}
	if r == nil || r.State() != raft.Follower || time.Since(heard) < m.LeaderLease {
		return rpc
	}
	switch request := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		asked := *request // in memory, the sender shares it with others
		if leader, _ := r.LeaderWithID(); leader != "" {
			asked.Addr = []byte(leader) // raft hears the leader itself out; it knows the candidate by its ID
		}
		rpc.Command = &asked
	case *raft.RequestVoteRequest:
		asked := *request
		asked.LeadershipTransfer = true
		rpc.Command = &asked
	}
	return rpc
}

// withholdsVote reports whether this member refuses a candidate's pre-vote, because the candidate is cut off and another
// voter is not. A leader that follow has deposed has the longest log, and would often win again. The refusal ends some time
// after a leader was last heard, in case no other voter can win.
func (m *Manager) withholdsVote(r *raft.Raft, candidate string, heard time.Time) bool {
	matrix := m.Matrix(raftstate.Latest(r))
	return time.Since(heard) < m.UnreachableAfter && matrix.CutOff(candidate) && len(matrix.Successors(candidate, 0)) > 0
}

// outranks reports whether this voter should lead instead of a candidate whose storage is in worse order. It does so
// only if its own log is as long, and for a limited time after a leader was last heard: any leader is better than none.
func (m *Manager) outranks(r *raft.Raft, candidate *raft.RequestPreVoteRequest, heard time.Time) bool {
	matrix := m.Matrix(raftstate.Latest(r))
	return matrix.CompareStorage(m.Server.ID, string(candidate.ID)) < 0 && r.LastIndex() >= candidate.LastLogIndex &&
		slices.Contains(matrix.Voters, m.Server.ID) && !matrix.CutOff(m.Server.ID) &&
		time.Since(heard) < m.UnreachableAfter
}
