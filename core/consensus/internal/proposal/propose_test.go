package proposal

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
)

func newRequest(ctx context.Context, commands int) *request {
	return &request{ctx: ctx, commands: make([][]byte, commands), weight: commands, outcome: make(chan outcome, 1)}
}

func TestBatchSkipsWithdrawnRequestsAndEndsAtItsLimit(t *testing.T) {
	p := New(Config{})
	first, withdrawn, large, next := newRequest(t.Context(), 1), newRequest(t.Context(), 1), newRequest(t.Context(), MaxBatch), newRequest(t.Context(), 1)
	for _, req := range []*request{first, withdrawn, large, next} {
		p.enqueue(req)
	}
	withdrawn.withdraw()
	batch, commands := p.collect(<-p.queue)
	if !slices.Equal(batch, []*request{first, large}) || commands != MaxBatch+1 || len(p.queue) != 1 {
		t.Errorf("%d requests with %d commands, and %d left", len(batch), commands, len(p.queue))
	}
}

func TestHeavyCommandClosesItsBatch(t *testing.T) {
	p := New(Config{})
	heavy, next := newRequest(t.Context(), 1), newRequest(t.Context(), 1)
	heavy.weight = MaxBatch
	p.enqueue(next)
	if batch, _ := p.collect(heavy); len(batch) != 1 {
		t.Errorf("%d requests", len(batch))
	}
}

func TestOutcomeIsUnknownOnlyOnceRaftHasTheRequest(t *testing.T) {
	p := New(Config{Server: membertest.NewClient(t, "c").Server})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	queued, collected := newRequest(ctx, 1), newRequest(ctx, 1)
	p.collect(collected)
	for req, want := range map[*request]core.Kind{queued: core.Unavailable, collected: core.Unknown} {
		if _, err := p.await(req); core.KindOf(err) != want {
			t.Errorf("%v, want %v", err, want)
		}
	}
	for err, want := range map[error]core.Kind{raft.ErrEnqueueTimeout: core.Unavailable, raft.ErrLeadershipLost: core.Unknown} {
		if got := core.KindOf(p.mapError(err)); got != want {
			t.Errorf("%v is %v, want %v", err, got, want)
		}
	}
}

func TestFollowerRefusesWritesAndReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := membertest.NewClient(t, "c").Server
		membertest.StartRaft(t, server, "a", "b", "c")
		write, _ := New(Config{Server: server}).Propose(t.Context(), []core.Command{core.DrainNode{}})[0].(error)
		read := (&Reader{Server: server}).Barrier(t.Context())
		if core.KindOf(write) != core.NotLeader || core.KindOf(read) != core.NotLeader {
			t.Errorf("write: %v; read: %v", write, read)
		}
	})
}
