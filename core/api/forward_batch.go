package api

import (
	"cmp"
	"context"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/batchdelay"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// forwarders batch the submissions that a follower passes to the leader. Each caller has its own, so that the leader
// authorizes and limits a batch as a whole, and no user waits behind another.
type forwarders struct {
	mu     sync.Mutex
	active map[identity]*forwarder // guarded by mu
}

// forwarder exists while its caller has submissions in progress, or is expected back.
type forwarder struct {
	caller  identity // without its attempt
	server  *Server
	batcher rpc.Batcher
	users   int // guarded by forwarders.mu
}

func (s *Server) forwardSubmission(ctx context.Context, q *wire.SubmitRequest) (*wire.SubmitResponse, error) {
	caller := callerOf(ctx)
	caller.request.audited.Store(true) // the leader audits it
	caller.request = nil
	f := s.forwarders.join(s, caller)
	defer time.AfterFunc(batchdelay.Max, func() { s.forwarders.leave(f) })
	return f.batcher.Submit(ctx, q)
}

func (all *forwarders) join(s *Server, caller identity) *forwarder {
	all.mu.Lock()
	defer all.mu.Unlock()
	f := all.active[caller]
	if f == nil {
		f = &forwarder{caller: caller, server: s}
		f.batcher.Jobs = func() rpc.Submitter { return f }
		all.active[caller] = f
	}
	f.users++
	return f
}

func (all *forwarders) leave(f *forwarder) {
	all.mu.Lock()
	defer all.mu.Unlock()
	f.users--
	if f.users == 0 {
		delete(all.active, f.caller)
	}
}

// Submit forwards one submission.
func (f *forwarder) Submit(ctx context.Context, q *connect.Request[wire.SubmitRequest]) (*connect.Response[wire.SubmitResponse], error) {
	return forwardQueued(ctx, f, q, wireconnect.JobServiceClient.Submit)
}

// SubmitEach forwards a batch.
func (f *forwarder) SubmitEach(ctx context.Context, q *connect.Request[wire.SubmitEachRequest]) (*connect.Response[wire.SubmitEachResponse], error) {
	return forwardQueued(ctx, f, q, wireconnect.JobServiceClient.SubmitEach)
}

// forwardQueued looks up the leader again, so that requests which waited behind a hung one go to the new leader.
func forwardQueued[Q, A any](
	ctx context.Context, f *forwarder, q *connect.Request[Q], remote method[wireconnect.JobServiceClient, Q, A],
) (*connect.Response[A], error) {
	ctx, release := f.server.whileLeading(ctx)
	defer release()
	leader, err := leaderConn(f.server, nil)
	if leader == nil {
		return nil, cmp.Or(err, core.Refuse(core.Unavailable, "leader_changed"))
	}
	f.server.forwardIdentity(f.caller, q.Header())
	response, err := remote(leader.JobService(), ctx, q)
	if err != nil {
		return nil, fromLeader(ctx, err)
	}
	return response, nil
}
