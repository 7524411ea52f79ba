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

// failover speeds up the election after the leader's process has ended. Raft would wait one or two heartbeat timeouts,
// but a refused connection proves at once that the process is gone. Its fields belong to the goroutine of Run.
type failover struct {
	*Manager
	asked  time.Time  // when the leader's port was last tried
	leader leaderTerm // the last one that was followed
}

const (
	failoverEvery = 25 * time.Millisecond
	portEvery     = 100 * time.Millisecond // between two tries of a silent leader's port
	portTimeout   = 100 * time.Millisecond // of one try; a timeout is not a refusal
	voteTime      = 100 * time.Millisecond // for a candidate to store its term and ask for votes
)

// Run starts an election when a silent leader's port refuses connections, until ctx is done.
func (m *Manager) Run(ctx context.Context) {
	s := &failover{Manager: m}
	for ctx.Err() == nil {
		retry.Sleep(ctx, max(failoverEvery, s.leaseLeft()))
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
func (s *failover) leaseLeft() time.Duration {
	lease := s.LeaderLease
	r := s.Server.Raft.Load()
	if r == nil || r.State() != raft.Follower {
		return retry.UntilTick(lease)
	}
	if _, leader := r.LeaderWithID(); leader == "" && time.Since(r.LastContact()) > lease {
		return lease
	}
	return lease - time.Since(r.LastContact())
}

type leaderTerm struct {
	id, name, address string
	term              uint64
}

// silentLeader returns the leader if it has been silent for LeaderLease, and this server's rank among the other voters.
// It returns false unless this server is a ready, voting follower.
func (s *failover) silentLeader() (leader leaderTerm, rank int, silent bool) {
	r := s.Server.Raft.Load()
	if r == nil || r.State() != raft.Follower {
		s.leader = leaderTerm{}
		return leaderTerm{}, 0, false
	}
	if address, id := r.LeaderWithID(); id != "" {
		s.leader = leaderTerm{string(id), identity.NameOf(string(id)), string(raftstate.Plain(address)), r.CurrentTerm()}
	}
	if _, ready := s.Server.Ready(); !ready || s.leader.id == "" || time.Since(r.LastContact()) < s.LeaderLease {
		return leaderTerm{}, 0, false
	}
	others := slices.DeleteFunc(s.Committed.Get().Voters(), func(id string) bool { return id == s.leader.id })
	slices.SortStableFunc(others, s.Matrix(s.Committed.Get()).CompareFitness)
	rank = slices.Index(others, s.Server.ID)
	// Each earlier voter may have campaigned with too short a log, which raises the term and makes raft forget the leader.
	return s.leader, rank, rank >= 0 && r.CurrentTerm() <= s.leader.term+uint64(rank)
}

// isRefusing reports whether the leader's port refuses connections. Any other error may be a network fault.
func (s *failover) isRefusing(ctx context.Context, leader leaderTerm) bool {
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	conn, err := s.Dial(ctx, leader.address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// Campaign starts an election as in a leadership transfer: the other followers vote although they still know a leader.
func (m *Manager) Campaign(ctx context.Context) {
	m.Transport().Deliver(ctx, raft.RPC{Command: campaignRequest(), RespChan: make(chan raft.RPCResponse, 1)})
}

// campaignRequest makes its recipient start an election at once.
func campaignRequest() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
}

// FilterVotes shortens leader stickiness to LeaderLease, and refuses the pre-votes of badly placed candidates.
//
// A server that knows a leader refuses to vote (Raft dissertation, 4.2.3). raft v1.8.0 forgets a silent leader only
// after up to three heartbeat timeouts, and a candidate needs a majority that has forgotten it.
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
		asked := *request // an in-memory sender shares the request
		if leader, _ := r.LeaderWithID(); leader != "" {
			asked.Addr = []byte(leader) // raft exempts the leader's address, and knows the candidate by its ID
		}
		rpc.Command = &asked
	case *raft.RequestVoteRequest:
		asked := *request
		asked.LeadershipTransfer = true
		rpc.Command = &asked
	}
	return rpc
}

// withholdsVote reports whether a candidate is cut off while another voter is not. A deposed leader has the longest
// log, and would often win again. The refusal ends after UnreachableAfter, in case no other voter can win.
func (m *Manager) withholdsVote(r *raft.Raft, candidate string, heard time.Time) bool {
	matrix := m.Matrix(raftstate.Latest(r))
	return time.Since(heard) < m.UnreachableAfter && matrix.CutOff(candidate) && len(matrix.Successors(candidate, 0)) > 0
}

// outranks reports whether this voter is fitter to lead than a candidate, and as long a log. The refusal ends after
// UnreachableAfter, because any leader is better than none.
func (m *Manager) outranks(r *raft.Raft, candidate *raft.RequestPreVoteRequest, heard time.Time) bool {
	matrix := m.Matrix(raftstate.Latest(r))
	return matrix.CompareFitness(m.Server.ID, string(candidate.ID)) < 0 && r.LastIndex() >= candidate.LastLogIndex &&
		slices.Contains(matrix.Voters, m.Server.ID) && !matrix.CutOff(m.Server.ID) &&
		time.Since(heard) < m.UnreachableAfter
}
