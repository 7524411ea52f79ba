package consensus

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

// guardedTransport is the transport as raft sees it. It closes two holes of raft v1.8.0,
// listens in on commit index and answers, and takes the marks off addresses.
type guardedTransport struct {
	raft.Transport
	progress *raftstate.Progress
	contacts *raftstate.Contacts
	fresh    *raftstate.Freshness
	failure  *failstop.Latch
	release  func(rpc raft.RPC, heard time.Time) raft.RPC
	await    func(id raft.ServerID, term uint64) // see Member.awaitReachable
	heard    time.Time                           // when a leader last sent something; only forward
	rpcs     chan raft.RPC
	closed   chan struct{}
	once     sync.Once

	receiving *atomic.Bool // whether the main loop reads a snapshot from a connection
}

func guardTransport(inner raft.Transport, m *Member) *guardedTransport {
	t := &guardedTransport{
		Transport: inner, progress: m.progress, contacts: m.contacts, failure: m.server.Failure, release: m.release, await: m.awaitReachable,
		rpcs: make(chan raft.RPC), closed: make(chan struct{}), receiving: new(atomic.Bool), fresh: &m.freshness,
	}
	if m.stream != nil {
		t.receiving = &m.stream.ReceivingSnapshot
	}
	go t.forward()
	return t
}

// SetHeartbeatHandler ignores the handler: heartbeats go through the main loop like any
// other RPC. raft's fast path changes term and state beside a main loop that still acts
// as leader, and two replicas can then differ for good (hashicorp/raft#695).
func (t *guardedTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntriesPipeline says that there is none, whatever the transport below can do.
func (t *guardedTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries sends entries or a heartbeat and notes the answer.
func (t *guardedTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if raftstate.IsHeartbeat(args) {
		return t.send(id, target, args, resp)
	}
	end := t.contacts.Replicating(string(id))
	err := t.send(id, target, args, resp)
	if err != nil {
		t.await(id, args.Term)
	}
	end(err == nil && resp.Success)
	return err
}

func (t *guardedTransport) send(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	asked := time.Now()
	err := t.Transport.AppendEntries(id, raftstate.Plain(target), args, resp)
	if err == nil {
		t.contacts.Update(string(id), func(c *raftstate.Contact) { c.Reached = time.Now() })
	}
	if err == nil && resp.Term <= args.Term {
		t.contacts.Answered(string(id), asked, args.Term, matched(args, resp))
	}
	return err
}

// InstallSnapshot sends a snapshot and notes the answer.
func (t *guardedTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	asked := time.Now()
	end := t.contacts.Replicating(string(id))
	defer end(false)
	err := t.Transport.InstallSnapshot(id, raftstate.Plain(target), args, resp, data)
	if err != nil {
		t.await(id, args.Term)
	} else if resp.Success {
		t.contacts.Answered(string(id), asked, args.Term, args.LastLogIndex)
	}
	return err
}

// RequestVote asks for a vote.
func (t *guardedTransport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.Transport.RequestVote(id, raftstate.Plain(target), args, resp)
}

// RequestPreVote is part of the interface that raft looks for.
func (t *guardedTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	inner, ok := t.Transport.(raft.WithPreVote)
	if !ok {
		return fmt.Errorf("transport %T has no pre-vote", t.Transport)
	}
	return inner.RequestPreVote(id, raftstate.Plain(target), args, resp)
}

// TimeoutNow makes a server campaign at once.
func (t *guardedTransport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.Transport.TimeoutNow(id, raftstate.Plain(target), args, resp)
}

// Consumer returns the RPCs of the other servers.
func (t *guardedTransport) Consumer() <-chan raft.RPC { return t.rpcs }

// forward hands RPCs to raft; none after a death.
func (t *guardedTransport) forward() {
	for {
		select {
		case rpc := <-t.Transport.Consumer():
			if t.failure.Failed() {
				rpc.Respond(nil, failstop.ErrFailed)
				continue
			}
			rpc = t.listen(rpc)
			_, snapshot := rpc.Command.(*raft.InstallSnapshotRequest)
			if snapshot {
				t.receiving.Store(true) // before the first read
			}
			select {
			case t.rpcs <- rpc:
				t.receiving.Store(snapshot) // raft is done with the one before
			case <-t.failure.Done:
				rpc.Respond(nil, failstop.ErrFailed)
			case <-t.closed:
				return
			}
		case <-t.closed:
			return
		}
	}
}

// listen notes what an RPC says of the leader, and returns it as raft shall see it.
func (t *guardedTransport) listen(rpc raft.RPC) raft.RPC {
	switch request := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		t.heard = time.Now()
		t.fresh.Record(request, t.heard)
		if request.LeaderCommitIndex > 0 {
			t.progress.ObserveCommit(request.LeaderCommitIndex)
		}
	case *raft.InstallSnapshotRequest:
		t.heard = time.Now()
		rpc = t.drainInBackground(rpc)
	}
	return t.release(rpc, t.heard)
}

// deliver hands raft an RPC of this server's own; none after a death.
func (t *guardedTransport) deliver(ctx context.Context, rpc raft.RPC) {
	select {
	case t.rpcs <- rpc:
	case <-t.failure.Done:
	case <-t.closed:
	case <-ctx.Done():
	}
}

// stop ends forward.
func (t *guardedTransport) stop() { t.once.Do(func() { close(t.closed) }) }

// Close ends the transport below as well.
func (t *guardedTransport) Close() error {
	t.stop()
	if inner, ok := t.Transport.(raft.WithClose); ok {
		return inner.Close()
	}
	return nil
}

// matched returns the last entry that an answer proves to be on the server's disk.
func matched(request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) uint64 {
	if !response.Success {
		return 0
	}
	if n := len(request.Entries); n > 0 {
		return request.Entries[n-1].Index
	}
	return request.PrevLogEntry // 0 in a heartbeat
}
