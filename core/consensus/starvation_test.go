package consensus

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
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
