package transport

import (
	"io"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// maxIdle limits the idle connections to each peer.
const maxIdle = 3

// NewRaftTransport returns a raft.NetworkTransport over the stream, with pipelining disabled. Closing it closes the
// stream.
func (s *Stream) NewRaftTransport() raft.Transport {
	return &rpcTransport{raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:          s,
		MaxPool:         maxIdle,
		MaxRPCsInFlight: 1,
		Timeout:         s.cfg.Timeout,
		Logger:          s.cfg.Logger,
	}), s.cfg.Timeout}
}

// rpcTransport passes each RPC's target server ID to Stream.Dial.
type rpcTransport struct {
	*raft.NetworkTransport
	timeout time.Duration // of one RPC
}

// persist repeats a call that fails quickly until it has had a new connection. An idle connection is dead if the peer
// has restarted since its last use, and raft sends the messages of an election only once for each timeout.
func (t *rpcTransport) persist(call func() error) error {
	begin := time.Now()
	for retries := maxIdle; ; retries-- {
		if err := call(); err == nil || retries == 0 || time.Since(begin) > t.timeout/2 {
			return err
		}
	}
}

func (t *rpcTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	return t.NetworkTransport.AppendEntries(id, joinTarget(id, target), args, resp)
}

func (t *rpcTransport) RequestVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	return t.persist(func() error { return t.NetworkTransport.RequestVote(id, joinTarget(id, target), args, resp) })
}

func (t *rpcTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	return t.persist(func() error { return t.NetworkTransport.RequestPreVote(id, joinTarget(id, target), args, resp) })
}

func (t *rpcTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress,
	args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	return t.NetworkTransport.InstallSnapshot(id, joinTarget(id, target), args, resp, data)
}

func (t *rpcTransport) TimeoutNow(id raft.ServerID, target raft.ServerAddress,
	args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return t.persist(func() error { return t.NetworkTransport.TimeoutNow(id, joinTarget(id, target), args, resp) })
}

// joinTarget returns id@address, because raft.StreamLayer receives only an address. Neither part contains "@".
func joinTarget(id raft.ServerID, address raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + address
}

func splitTarget(target raft.ServerAddress) (id, address string) {
	id, address, found := strings.Cut(string(target), "@")
	if !found {
		return "", string(target)
	}
	return id, address
}
