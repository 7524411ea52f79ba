// Package replication wraps the transport that raft uses. The wrapper records replies and the leader's commit index in
// package raftstate, removes the demoted mark from addresses, and works around faults of hashicorp/raft v1.8.0.
package replication

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Config configures a Transport.
type Config struct {
	Server    *local.Server
	Progress  *raftstate.Progress
	Contacts  *raftstate.Contacts
	Freshness *raftstate.Freshness
	Tick      time.Duration // between checks whether an unreachable server has returned

	// Filter returns an incoming RPC as raft is to see it. heard is the time of the last request from a leader.
	Filter    func(rpc raft.RPC, heard time.Time) raft.RPC
	Receiving *atomic.Bool // set while the main loop reads a snapshot from a connection
}

// Transport is the raft.Transport that raft uses.
type Transport struct {
	raft.Transport
	Config
	heard  time.Time // only the goroutine of forward
	rpcs   chan raft.RPC
	closed chan struct{}
	once   sync.Once
}

// New wraps a transport and starts to forward its RPCs. The caller closes it.
func New(inner raft.Transport, cfg Config) *Transport {
	t := &Transport{Transport: inner, Config: cfg, rpcs: make(chan raft.RPC), closed: make(chan struct{})}
	go t.forward()
	return t
}

// SetHeartbeatHandler ignores the handler, so that heartbeats go through the main loop. raft's fast path changes the
// term while the main loop still acts as leader, and replicas can then diverge (hashicorp/raft#695).
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntriesPipeline disables pipelining.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries sends entries or a heartbeat, and records the reply.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if raftstate.IsHeartbeat(args) {
		t.Contacts.Heartbeats.Hold(string(id), t.Contacts.Get(string(id)).Replicated)
		return t.send(id, target, args, resp)
	}
	end := t.Contacts.Replicating(string(id))
	err := t.send(id, target, args, resp)
	if err != nil {
		t.awaitReachable(id, args.Term)
	}
	end(err == nil && resp.Success)
	return err
}

func (t *Transport) send(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	asked := time.Now()
	err := t.Transport.AppendEntries(id, raftstate.Plain(target), args, resp)
	if err == nil {
		t.Contacts.Update(string(id), func(c *raftstate.Contact) { c.Reached = time.Now() })
	}
	if err == nil && resp.Term <= args.Term {
		t.Contacts.Answered(string(id), asked, args.Term, matched(args, resp))
	}
	return err
}

// InstallSnapshot sends a snapshot and records the reply.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	asked := time.Now()
	end := t.Contacts.Replicating(string(id))
	defer end(false)
	err := t.Transport.InstallSnapshot(id, raftstate.Plain(target), args, resp, data)
	if err != nil {
		t.awaitReachable(id, args.Term)
	} else if resp.Success {
		t.Contacts.Answered(string(id), asked, args.Term, args.LastLogIndex)
	}
	return err
}

// RequestVote asks for a vote.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.Transport.RequestVote(id, raftstate.Plain(target), args, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	inner, ok := t.Transport.(raft.WithPreVote)
	if !ok {
		return fmt.Errorf("transport %T has no pre-vote", t.Transport)
	}
	return inner.RequestPreVote(id, raftstate.Plain(target), args, resp)
}

// TimeoutNow makes a server campaign at once.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.Transport.TimeoutNow(id, raftstate.Plain(target), args, resp)
}

// Consumer returns the RPCs of the other servers.
func (t *Transport) Consumer() <-chan raft.RPC { return t.rpcs }

// forward passes RPCs to raft, and refuses them after a fatal error.
func (t *Transport) forward() {
	for {
		select {
		case rpc := <-t.Transport.Consumer():
			if t.Server.Failure.Failed() {
				rpc.Respond(nil, failstop.ErrFailed)
				continue
			}
			rpc = t.listen(rpc)
			_, snapshot := rpc.Command.(*raft.InstallSnapshotRequest)
			if snapshot {
				t.Receiving.Store(true) // before the first read
			}
			select {
			case t.rpcs <- rpc:
				t.Receiving.Store(snapshot) // raft is done with the one before
			case <-t.Server.Failure.Done:
				rpc.Respond(nil, failstop.ErrFailed)
			case <-t.closed:
				return
			}
		case <-t.closed:
			return
		}
	}
}

// listen records a leader's request, and returns the RPC after Filter.
func (t *Transport) listen(rpc raft.RPC) raft.RPC {
	switch request := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		t.heard = time.Now()
		t.Freshness.Record(request, t.heard)
		if request.LeaderCommitIndex > 0 {
			t.Progress.ObserveCommit(request.LeaderCommitIndex)
		}
	case *raft.InstallSnapshotRequest:
		t.heard = time.Now()
		rpc = t.drainInBackground(rpc)
	}
	return t.Filter(rpc, t.heard)
}

// Deliver passes raft an RPC from this server itself, unless the member has ended.
func (t *Transport) Deliver(ctx context.Context, rpc raft.RPC) {
	select {
	case t.rpcs <- rpc:
	case <-t.Server.Failure.Done:
	case <-t.closed:
	case <-ctx.Done():
	}
}

// Close also closes the inner transport.
func (t *Transport) Close() error {
	t.once.Do(func() { close(t.closed) })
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

// awaitReachable delays the error of a replication request until the server answers a heartbeat again, or this
// member stops replicating to it. raft doubles its pause after every error, up to 10 s, and does not cut it
// short when the server returns: a returning voter that completes the quorum would stall commits that long.
// A refused heartbeat ends the wait too, because raft notices a higher term only in replication.
func (t *Transport) awaitReachable(id raft.ServerID, term uint64) {
	for failed := time.Now(); t.Server.Ctx.Err() == nil && !t.Server.Failure.Failed(); retry.Sleep(t.Server.Ctx, t.Tick) {
		r := t.Server.Raft.Load()
		if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term || !raftstate.IsListed(r, string(id)) ||
			t.Contacts.Get(string(id)).Reached.After(failed) {
			return
		}
	}
}

// drainInBackground keeps raft's main loop from reading a snapshot that it rejects, such as a deposed leader's. The rest
// must be read before the reply, but on a slow link that takes so long that the main loop would count as stalled.
func (t *Transport) drainInBackground(rpc raft.RPC) raft.RPC {
	replies := make(chan raft.RPCResponse, 1)
	go func() {
		select {
		case reply := <-replies:
			t.Server.Installing.Store(false)
			_, _ = io.Copy(io.Discard, rpc.Reader) // a broken connection fails the reply too
			rpc.Respond(reply.Response, reply.Error)
		case <-t.closed:
		}
	}()
	return raft.RPC{Command: rpc.Command, Reader: snapshotBody{rpc.Reader, &t.Server.Installing}, RespChan: replies}
}

// snapshotBody is a snapshot as raft receives it. raft reads one that it accepts, and copies any other to io.Discard.
type snapshotBody struct {
	from       io.Reader
	installing *atomic.Bool
}

func (b snapshotBody) Read(p []byte) (int, error) {
	b.installing.Store(true)
	return b.from.Read(p)
}

func (b snapshotBody) WriteTo(w io.Writer) (int64, error) {
	if w == io.Discard {
		return 0, nil
	}
	return io.Copy(w, struct{ io.Reader }{b})
}
