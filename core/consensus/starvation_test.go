package consensus

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// delayEntries delays the replication requests that carry entries.
type delayEntries struct {
	*raft.InmemTransport
	delay *atomic.Int64
}

func (l delayEntries) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if len(args.Entries) > 0 {
		time.Sleep(time.Duration(l.delay.Load()))
	}
	return l.InmemTransport.AppendEntries(id, target, args, resp)
}

func TestSlowCommitsLeaveTheMembersReady(t *testing.T) {
	for name, c := range map[string]struct {
		heartbeat, delay, adapting time.Duration
	}{
		"long timeouts":     {10 * time.Second, 20 * time.Second, 0},
		"a steady slowness": {500 * time.Millisecond, 7 * time.Second, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var delay atomic.Int64
				nodes := virtualClusterOf(t, 3, func(_ int, cfg *Config) {
					cfg.Timing = Timing{Heartbeat: c.heartbeat, Stall: 10 * c.heartbeat}
					cfg.inject.transport = delayEntries{cfg.inject.transport.(*raft.InmemTransport), &delay}
				})
				defer closeVirtual(t, nodes)
				time.Sleep(20 * c.heartbeat)
				delay.Store(int64(c.delay))
				time.Sleep(c.adapting)
				for i := 0; i < 90 && !t.Failed(); i++ {
					time.Sleep(time.Second)
					mustAnswer(t, ReadyOK, nodes...)
				}
				delay.Store(0)
				time.Sleep(c.delay)
			})
		})
	}
}

func TestOneOutageDoesNotDelayTheNextVerdict(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		for range 3 {
			linkOf(nodes[0]).set(dropEntries)
			time.Sleep(7 * time.Second)
			mustAnswer(t, ReadyStalled, nodes...)
			linkOf(nodes[0]).fault.Store(nil)
			time.Sleep(8 * time.Second)
			mustAnswer(t, ReadyOK, nodes...)
		}
	})
}

func TestHandshakesDoNotPileUpOnASlowPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dialled atomic.Int64
		nodes := virtualCluster(t, 1)
		defer closeVirtual(t, nodes)
		m := &Member{
			cfg: nodes[0].cfg, committed: nodes[0].committed, removal: nodes[0].removal, neighbors: newNeighbors(), logger: nodes[0].logger,
			server: local.NewServer(t.Context(), nodes[0].server.Identity, nodes[0].server.Failure, nodes[0].progress),
		}
		m.server.Raft.Store(nodes[0].server.Raft.Load())
		m.cfg.Peers, m.cfg.Advertise = []string{"slow:1"}, "a"
		m.stream = transport.New(transport.Config{Timeout: 10 * time.Second, Dial: func(context.Context, string) (net.Conn, error) {
			dialled.Add(1)
			conn, _ := net.Pipe() // the other end never answers
			return conn, nil
		}})
		m.client = &local.Client{Server: m.server, Committed: m.committed, Stream: m.stream}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		m.callNeighbors(ctx)
		m.server.Tasks.Wait()
		if n := dialled.Load(); n < 5 || n > 6 {
			t.Errorf("%d handshakes of 10 s each began in a minute", n)
		}
	})
}
