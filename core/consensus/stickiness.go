package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// release lets a request for a vote pass where only a silent leader stands in its way.
//
// A server that knows a leader refuses to vote, so that one that lost contact deposes nobody (Raft
// dissertation, 4.2.3). raft v1.8.0 forgets a leader when a timer of its own has run out, up to three heartbeat
// timeouts after the last word, and a candidate needs a majority that has. Here a leader counts as lost after
// Timing.LeaderLease. This is about when there is an
// election; who can win it is left to raft, except for withholdsVote and outranks.
func (m *Member) release(rpc raft.RPC, heard time.Time) raft.RPC {
	r := m.server.Raft.Load()
	if request, is := rpc.Command.(*raft.RequestPreVoteRequest); is && r != nil &&
		(m.withholdsVote(r, string(request.ID), heard) || m.outranks(r, request, heard)) {
		rpc.Command = &raft.RequestPreVoteRequest{RPCHeader: request.RPCHeader} // raft refuses term 0
		return rpc
	}
	if r == nil || r.State() != raft.Follower || time.Since(heard) < m.cfg.Timing.LeaderLease {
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
