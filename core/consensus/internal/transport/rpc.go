package transport

import (
	"io"
	"strings"

	"github.com/hashicorp/raft"
)

// newNetworkTransport is raft's own transport on the stream, with pipelining off.
func (s *Stream) NewRaftTransport() raft.Transport {
	return &addressed{raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:          s,
		MaxPool:         3,
		MaxRPCsInFlight: 1,
		Timeout:         s.cfg.Timeout,
		Logger:          s.cfg.Logger,
	})}
}

// addressed tells the stream which server each RPC is meant for.
type addressed struct{ *raft.NetworkTransport }

func (t *addressed) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return t.NetworkTransport.AppendEntries(id, qualify(id, target), args, resp)
}

func (t *addressed) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.NetworkTransport.RequestVote(id, qualify(id, target), args, resp)
}

func (t *addressed) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.NetworkTransport.RequestPreVote(id, qualify(id, target), args, resp)
}

func (t *addressed) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return t.NetworkTransport.InstallSnapshot(id, qualify(id, target), args, resp, data)
}

func (t *addressed) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.NetworkTransport.TimeoutNow(id, qualify(id, target), args, resp)
}

// qualify puts the ID of the server that is meant into its address, for Dial to find:
// raft's stream layer is told addresses alone. Names and addresses have no "@".
func qualify(id raft.ServerID, address raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + address
}

func unqualify(target raft.ServerAddress) (id, address string) {
	id, address, found := strings.Cut(string(target), "@")
	if !found {
		return "", string(target)
	}
	return id, address
}
