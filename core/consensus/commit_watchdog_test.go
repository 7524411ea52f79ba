package consensus

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/proposal"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/test/testenv"
)

// faultyLink passes heartbeats, and replication requests only through its fault.
type faultyLink struct {
	*raft.InmemTransport
	fault         atomic.Pointer[func(to raft.ServerID) error]
	snapshotDelay atomic.Int64
}

func (l *faultyLink) set(fault func(to raft.ServerID) error) { l.fault.Store(&fault) }

func (l *faultyLink) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if fault := l.fault.Load(); fault != nil && !raftstate.IsHeartbeat(args) {
		if err := (*fault)(id); err != nil {
			return err
		}
	}
	return l.InmemTransport.AppendEntries(id, target, args, resp)
}

func (l *faultyLink) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	time.Sleep(time.Duration(l.snapshotDelay.Load()))
	return l.InmemTransport.InstallSnapshot(id, target, args, resp, data)
}

func dropEntries(raft.ServerID) error { return errors.New("packet too large") }

func linkOf(n *virtualNode) *faultyLink { return n.cfg.inject.transport.(*faultyLink) }

// withTrio runs a test in virtual time on three ready members, the leader first.
func withTrio(t *testing.T, test func(t *testing.T, nodes []*virtualNode)) {
	synctest.Test(t, func(t *testing.T) {
		all := virtualClusterOf(t, 3, func(_ int, cfg *Config) {
			cfg.Log = Compaction{SnapshotThreshold: 20, SnapshotInterval: time.Second, TrailingLogs: 5}
			cfg.inject.transport = &faultyLink{InmemTransport: cfg.inject.transport.(*raft.InmemTransport)}
		})
		defer closeVirtual(t, all)
		time.Sleep(10 * time.Second)
		leader := awaitVirtualLeader(t, all)
		mustAnswer(t, ReadyOK, all...)
		test(t, slices.Concat(all[leader:], all[:leader]))
	})
}

func mustAnswer(t *testing.T, want string, nodes ...*virtualNode) {
	t.Helper()
	for _, n := range nodes {
		if word, _ := n.Ready(); word != want {
			t.Errorf("%s is %s, want %s; warnings %q", n.ServerID(), word, want, n.Status().Warnings)
		}
	}
}

func mustWarn(t *testing.T, m *Member, text string) {
	t.Helper()
	eventually(t, m.ServerID()+" to warn of "+text, func() bool { return warns(m, text) })
}

func warns(m *Member, text string) bool {
	return strings.Contains(strings.Join(m.Status().Warnings, "\n"), text)
}

func TestIdleLeaderThatCannotProposeIsUnreadyThenDies(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		for range cap(nodes[0].proposer.InFlight) { // a cause that no other watcher knows
			nodes[0].proposer.InFlight <- struct{}{}
		}
		time.Sleep(8 * time.Second)
		mustAnswer(t, ReadyStalled, nodes...)
		if _, err := nodes[0].Propose(t.Context(), say("hangs")); core.KindOf(err) != core.Unavailable {
			t.Errorf("a proposal ends with %v, want Unavailable", err)
		}
		time.Sleep(4 * time.Second)
		if death, _ := nodes[0].Death(); death.Kind != DeathStalledCommit {
			t.Errorf("death %+v, want %s", death, DeathStalledCommit)
		}
		isolate(nodes, 0)
		time.Sleep(5 * time.Second)
		mustAnswer(t, ReadyOK, nodes[1:]...)
	})
}

// hangReplication blocks the leader's replication to the second node, and leaves that one an entry behind.
func hangReplication(t *testing.T, nodes []*virtualNode) (release func()) {
	hang := make(chan struct{})
	linkOf(nodes[0]).set(func(to raft.ServerID) error {
		if string(to) == nodes[1].ServerID() {
			<-hang
		}
		return nil
	})
	proposeVirtual(t, nodes[0], "missed")
	return func() { close(hang) }
}

func TestRepeatedTransferToALaggingVoterBlocksNoProposals(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		defer hangReplication(t, nodes)()
		for range 3 {
			if err := nodes[0].TransferLeadership(t.Context(), nodes[1].ServerID()); err == nil {
				t.Error("leadership went to a voter that lacks an entry")
			}
			time.Sleep(20 * time.Millisecond)
		}
		proposeVirtual(t, nodes[0], "after")
		time.Sleep(10 * time.Second)
		mustAnswer(t, ReadyOK, nodes[0], nodes[2])
		mustAnswer(t, ReadyStalled, nodes[1])
		mustWarn(t, nodes[0].Member, "receives no log entries")
		for _, s := range nodes[0].Status().Servers {
			if s.ID == nodes[1].ServerID() && s.Health != HealthCatchingUp {
				t.Errorf("the lagging voter is %s", s.Health)
			}
		}
	})
}

func TestLeaderWithAStuckTransferDies(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		defer time.Sleep(time.Second) // raft's blocked goroutine ends once replication runs again
		defer hangReplication(t, nodes)()
		for range 2 { // past the guard in TransferLeadership
			_ = nodes[0].server.Raft.Load().LeadershipTransferToServer(raft.ServerID(nodes[1].ServerID()), nodes[1].transport.LocalAddr()).Error()
			time.Sleep(20 * time.Millisecond)
		}
		time.Sleep(12 * time.Second)
		if death, _ := nodes[0].Death(); death.Kind != DeathStalledCommit || !strings.Contains(death.Cause.Error(), "transfer in progress") {
			t.Errorf("death %+v, want %s with its cause", death, DeathStalledCommit)
		}
	})
}

func TestLeaderWhoseEntriesAreLostHandsOver(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		linkOf(nodes[0]).set(dropEntries)
		time.Sleep(10 * time.Second)
		mustAnswer(t, ReadyStalled, nodes...)
		time.Sleep(10 * time.Second)
		mustAnswer(t, ReadyOK, nodes...)
		proposeVirtual(t, nodes[1+awaitVirtualLeader(t, nodes[1:])], "after")
	})
}

func TestStallsWithAnOutsideCauseKillNoMember(t *testing.T) {
	testenv.Slow(t)
	for name, fault := range map[string]func(*testing.T, []*virtualNode){
		"lost quorum": func(_ *testing.T, nodes []*virtualNode) {
			isolate(nodes, 1)
			isolate(nodes, 2)
		},
		"a network that passes only heartbeats": func(_ *testing.T, nodes []*virtualNode) {
			for _, n := range nodes {
				linkOf(n).set(dropEntries)
			}
		},
		"slow snapshot transfer": func(t *testing.T, nodes []*virtualNode) {
			isolate(nodes, 1)
			for i := range 30 {
				proposeVirtual(t, nodes[0], fmt.Sprint(i))
			}
			time.Sleep(5 * time.Second)
			linkOf(nodes[0]).snapshotDelay.Store(int64(140 * time.Second))
			connect(nodes, 1)
			time.Sleep(time.Second)
			isolate(nodes, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTrio(t, func(t *testing.T, nodes []*virtualNode) {
				fault(t, nodes)
				time.Sleep(10 * time.Second)
				for range 1200 {
					if i := slices.IndexFunc(nodes, func(n *virtualNode) bool { _, ready := n.Ready(); return ready }); i >= 0 {
						t.Errorf("member %d is ready", i)
						break
					}
					time.Sleep(100 * time.Millisecond)
				}
				for i, n := range nodes {
					linkOf(n).fault.Store(nil)
					linkOf(n).snapshotDelay.Store(0)
					connect(nodes, i)
				}
				time.Sleep(30 * time.Second)
				mustAnswer(t, ReadyOK, nodes...)
			})
		})
	}
}

func TestOverloadedLeaderStaysReady(t *testing.T) {
	testenv.Slow(t)
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		linkOf(nodes[0]).set(func(raft.ServerID) error { time.Sleep(2 * time.Second); return nil })
		defer time.Sleep(30 * time.Second)
		defer linkOf(nodes[0]).fault.Store(nil)
		batch := slices.Repeat([]core.Command{say("refuse")}, proposal.MaxBatch)
		for range 40 { // the last waits for over a minute
			go nodes[0].ProposeEach(t.Context(), batch)
		}
		for range 60 {
			time.Sleep(time.Second)
			mustAnswer(t, ReadyOK, nodes[0])
		}
	})
}

func TestReturningVoterIsReplicatedToAtOnce(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		isolate(nodes, 1)
		proposeVirtual(t, nodes[0], "missed")
		time.Sleep(23 * time.Second) // raft by itself would now pause until second 31
		connect(nodes, 1)
		time.Sleep(time.Second)
		if got := nodes[1].journal.commands(); len(got) != 1 {
			t.Errorf("a second after its return the voter has %q", got)
		}
	})
}

func TestVoterThatReturnsWithAHigherTermCatchesUp(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		isolate(nodes, 1)
		proposeVirtual(t, nodes[0], "missed")
		time.Sleep(100 * time.Millisecond)
		nodes[1].elections.Campaign(t.Context())
		time.Sleep(5 * time.Second)
		connect(nodes, 1)
		time.Sleep(15 * time.Second)
		if got := nodes[1].journal.commands(); len(got) != 1 {
			t.Errorf("after its return the voter has %q", got)
		}
	})
}

func TestIdleClusterStaysReadyWithABoundedLog(t *testing.T) {
	testenv.Slow(t)
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		for range 300 {
			time.Sleep(time.Second)
			mustAnswer(t, ReadyOK, nodes...)
		}
		for _, n := range nodes {
			first, _ := n.parts.log.FirstIndex()
			if last := n.Status().LastIndex; last < 100 || last > 200 || last-first > 30 {
				t.Errorf("after five idle minutes the log has entries %d to %d", first, last)
			}
		}
	})
}
