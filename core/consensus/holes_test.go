package consensus

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/health"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// The holes of hashicorp/raft v1.8.0 that Rowel closes, a test each.

// hashicorp/raft counts votes by address: a voter that lost its disk could help a lagging
// one to erase what was acknowledged.
func TestWipedVoterGrantsNoVotes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		leader.propose("acknowledged")
		followers := without(nodes, leader)
		candidate, wiped := followers[0], followers[1]
		old := wiped.ServerID()
		leader.close()
		wiped.close()
		wiped.cfg.DataDir = t.TempDir()
		if err := wiped.reopen(); err != nil {
			t.Fatal(err)
		}
		for _, target := range []string{old, wiped.ServerID()} {
			h, err := candidate.client.RaftHello(target, wiped.cfg.Advertise)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := candidate.stream.Call(wiped.cfg.Advertise, transport.PurposeRaft, h); err == nil {
				t.Errorf("the wiped store of %s takes Raft's messages for %s", wiped.ServerID(), target)
			}
		}
		if wiped.server.Raft.Load() != nil {
			t.Error("Raft runs on a store that belongs to no cluster")
		}
	})
}

// Raft's queue to the state machine holds 8,192 entries. RestoreCommittedLogs fills it
// before anyone reads; a start must not.
func TestRestartWithMoreEntriesThanTheQueueHolds(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		const entries, callers = 9_000, 250
		cfg := config(t, "solo")
		cfg.Log.SnapshotThreshold = 1_000_000
		n := open(t, cfg)
		n.awaitReady(ReadyOK)
		r := n.server.Raft.Load()
		var wg sync.WaitGroup
		for range callers { // together, so that entries share a write to disk
			wg.Go(func() {
				for range entries / callers {
					if err := r.Barrier(10 * time.Second).Error(); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		wg.Wait()
		n.propose("last")
		n.restart()
		n.awaitReady(ReadyOK)
		if got := n.journal.commands(); len(got) != 1 || got[0] != "last" {
			t.Errorf("commands after restart: %q", got)
		}
	})
}

// A wiped server that comes back under its old ID is sent the log from its beginning. One
// that founded the cluster alone finds there a configuration with itself as the only
// voter, elects itself, and acknowledges writes beside the real cluster. The ID of a
// wiped store is another one.
func TestWipedFounderIsNoVoterInItsOldConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for incarnation, elects := range map[string]bool{"1": true, "2": false} { // the old store, and a wiped one
			nodes := virtualClusterOf(t, 1, func(_ int, cfg *Config) {
				build := cfg.inject.parts
				cfg.inject.parts = func() (*parts, error) {
					p, err := build()
					p.identity.(*membertest.Identity).Incarnation = incarnation
					return p, err
				}
			})
			time.Sleep(time.Minute)
			word, _ := nodes[0].Ready()
			if l, _ := nodes[0].Leadership(); l.Leading != elects || (word == ReadyOK) != elects {
				t.Errorf("incarnation %s leads %t and is %s", incarnation, l.Leading, word)
			}
			if term := nodes[0].Status().Term; !elects && term != 1 {
				t.Errorf("the wiped server campaigned up to term %d", term)
			}
			closeVirtual(t, nodes)
		}
	})
}

// raft's fast path for heartbeats changes term and state beside a main loop that still
// takes entries as leader: it stores them under the new leader's term, where that leader
// has others, and nothing ever tells the two apart (hashicorp/raft#695).
func TestOldLeaderThatHearsHeartbeatsOnlyDoesNotDiverge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var path *heartbeatPath
		nodes := virtualClusterOf(t, 3, func(i int, cfg *Config) {
			if i == 0 { // it does not notice by itself that it is alone
				cfg.Timing = Timing{Heartbeat: 10 * time.Second, LeaderLease: 10 * time.Second}
				path = newHeartbeatPath(t, cfg.inject.transport.(*raft.InmemTransport))
				cfg.inject.transport = path
			}
		})
		old, rest := nodes[0], nodes[1:]
		if err := rest[awaitVirtualLeader(t, rest)].TransferLeadership(t.Context(), old.ServerID()); err != nil {
			t.Fatal(err)
		}
		awaitVirtualLeader(t, nodes[:1])
		proposeVirtual(t, old, "before")
		stale, err := proto.Marshal(&wire.Entry{Commands: [][]byte{[]byte("stale")}})
		if err != nil {
			t.Fatal(err)
		}
		late := 0
		path.passed = func() { // of callers whose turn comes when the heartbeat has just been heard
			old.server.Raft.Load().Apply(stale, time.Second)
			late++
		}
		path.heartbeatsOnly.Store(true)
		old.transport.DisconnectAll()
		next := rest[awaitVirtualLeader(t, rest)]
		proposeVirtual(t, next, "acknowledged")
		time.Sleep(time.Second)
		path.heartbeatsOnly.Store(false)
		synctest.Wait()
		if late == 0 {
			t.Error("no heartbeat was heard: it proves nothing")
		}
		connect(nodes, 0)
		time.Sleep(time.Minute)
		for _, n := range nodes {
			if diff := cmp.Diff([]string{"before", "acknowledged"}, n.journal.commands()); diff != "" {
				t.Errorf("%s (-want +got):\n%s", n.ServerID(), diff)
			}
		}
		mustLive(t, nodes...)
		closeVirtual(t, nodes)
	})
}

// Answers that a leader had not read when its process was stopped confirm nothing when it goes on.
func TestAnswersFromBeforeConfirmNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var path *lateAnswers
		nodes := virtualClusterOf(t, 3, func(i int, cfg *Config) {
			cfg.Timing = Timing{Heartbeat: 10 * time.Second, LeaderLease: 10 * time.Second} // nobody notices anything by himself
			if i == 0 {
				path = &lateAnswers{InmemTransport: cfg.inject.transport.(*raft.InmemTransport)}
				cfg.inject.transport = path
			}
		})
		old, rest := nodes[0], nodes[1:]
		old.elections.Campaign(t.Context())
		awaitVirtualLeader(t, nodes[:1])
		release := make(chan struct{})
		path.held.Store(&release)
		time.Sleep(3 * time.Second) // both have been sent a heartbeat, and have answered
		isolate(nodes, 0)
		rest[0].elections.Campaign(t.Context())
		proposeVirtual(t, rest[awaitVirtualLeader(t, rest)], "acknowledged")
		read := make(chan error, 1)
		go func() { read <- old.Barrier(t.Context()) }()
		synctest.Wait()
		path.held.Store(nil)
		close(release)
		if err := <-read; err == nil {
			t.Errorf("a leader that was replaced reads %q", old.journal.commands())
		}
		connect(nodes, 0)
		time.Sleep(time.Minute)
		mustLive(t, nodes...)
		closeVirtual(t, nodes)
	})
}

// lateAnswers is a transport whose answers can be held back.
type lateAnswers struct {
	*raft.InmemTransport
	held atomic.Pointer[chan struct{}] // they wait until it is closed; nil: they do not
}

func (l *lateAnswers) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := l.InmemTransport.AppendEntries(id, target, args, resp)
	if release := l.held.Load(); release != nil {
		<-*release
	}
	return err
}

// heartbeatPath is a transport with a fast path for heartbeats, as the one on TCP has it.
type heartbeatPath struct {
	*raft.InmemTransport
	handler        atomic.Pointer[func(raft.RPC)]
	heartbeatsOnly atomic.Bool // nothing else arrives
	passed         func()      // called after a heartbeat meanwhile
	rpcs           chan raft.RPC
}

func newHeartbeatPath(t *testing.T, inner *raft.InmemTransport) *heartbeatPath {
	p := &heartbeatPath{InmemTransport: inner, rpcs: make(chan raft.RPC, 16)}
	go func() {
		for {
			select {
			case rpc := <-inner.Consumer():
				p.pass(rpc)
			case <-t.Context().Done():
				return
			}
		}
	}()
	return p
}

func (p *heartbeatPath) SetHeartbeatHandler(f func(raft.RPC)) { p.handler.Store(&f) }
func (p *heartbeatPath) Consumer() <-chan raft.RPC            { return p.rpcs }

func (p *heartbeatPath) pass(rpc raft.RPC) {
	request, ok := rpc.Command.(*raft.AppendEntriesRequest)
	isHeartbeat := ok && request.PrevLogEntry == 0 && len(request.Entries) == 0 && request.LeaderCommitIndex == 0
	handler := p.handler.Load()
	if isHeartbeat && p.heartbeatsOnly.Load() {
		defer p.passed()
	}
	switch {
	case isHeartbeat && handler != nil:
		(*handler)(rpc)
	case !isHeartbeat && p.heartbeatsOnly.Load():
		rpc.Respond(nil, errors.New("held back"))
	default:
		p.rpcs <- rpc
	}
}

// Shutdown().Error() waits for every goroutine of raft, also for one that never ends.
func TestCloseIsBoundedWhenTheMachineNeverReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, config(t, "solo"))
		n.awaitReady(ReadyOK)
		hang := make(chan struct{})
		n.journal.setTrap(func(string) error { <-hang; return nil })
		go func() { _, _ = n.Propose(t.Context(), say("stuck")) }()
		eventually(t, "the machine to hang", func() bool { _, running := n.ops.Oldest(); return running })
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		began := time.Now()
		if err := n.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("close of a member that hangs: %v", err)
		}
		if took := time.Since(began); took > 10*time.Second { // it would be for ever
			t.Errorf("close took %s", took)
		}
		close(hang) // the cleanup closes it for good
	})
}

// A NotifyCh that nobody reads, and an observer that blocks, stop raft's main loop.
func TestNobodyHasToReadWhatRaftTells(t *testing.T) {
	testenv.Slow(t)
	if c := (Config{Logger: hclog.NewNullLogger()}).raftConfig("a#1").NotifyCh; c != nil {
		t.Error("there is a NotifyCh: raft waits for its reader")
	}
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		deaf := make([]*health.Monitor, len(nodes)) // they run never
		for i, n := range nodes {
			awaitVirtualLeader(t, nodes)
			deaf[i] = health.NewMonitor(health.Config{})
			deaf[i].Attach(n.server.Raft.Load())
		}
		full := 0
		for range 40 {
			victim := awaitVirtualLeader(t, nodes)
			isolate(nodes, victim)
			time.Sleep(5 * time.Second)
			connect(nodes, victim)
			time.Sleep(time.Second)
		}
		for _, mon := range deaf {
			full = max(full, len(mon.Wake))
		}
		if full < cap(deaf[0].Wake) {
			t.Errorf("raft told %d things: it proves little", full)
		}
		proposeVirtual(t, nodes[awaitVirtualLeader(t, nodes)], "after")
		mustLive(t, nodes...)
		closeVirtual(t, nodes)
	})
}

func TestProposalsThatArriveDuringAnAppendShareTheNextEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &faultyDisk{}
		nodes := virtualClusterOf(t, 1, func(_ int, cfg *Config) {
			p, err := cfg.inject.parts()
			disk.wrap(p)
			cfg.inject.parts = func() (*parts, error) { return p, err }
		})
		defer closeVirtual(t, nodes)
		n := nodes[awaitVirtualLeader(t, nodes)]
		before := n.journal.entries()
		time.AfterFunc(time.Millisecond, disk.block())
		for _, text := range []string{"first", "a", "b", "c"} {
			go func() { _, _ = n.Propose(t.Context(), say(text)) }()
			synctest.Wait()
		}
		time.Sleep(10 * time.Millisecond)
		if commands, entries := len(n.journal.commands()), n.journal.entries()-before; commands != 4 || entries != 2 {
			t.Errorf("%d commands in %d entries, want 4 in 2", commands, entries)
		}
	})
}

// Propose reports raft.ErrEnqueueTimeout as Unavailable, which promises that the command was not applied.
func TestProposalThatTimesOutInTheQueueIsNotApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &faultyDisk{}
		nodes := virtualClusterOf(t, 1, func(_ int, cfg *Config) {
			p, err := cfg.inject.parts()
			disk.wrap(p)
			cfg.inject.parts = func() (*parts, error) { return p, err }
			cfg.Timing.Enqueue = 100 * time.Millisecond
		})
		defer closeVirtual(t, nodes)
		n := nodes[awaitVirtualLeader(t, nodes)]
		time.AfterFunc(500*time.Millisecond, disk.block())
		go func() { _, _ = n.Propose(t.Context(), say("slow")) }()
		synctest.Wait()
		if _, err := n.Propose(t.Context(), say("queued")); core.KindOf(err) != core.Unavailable {
			t.Errorf("proposal behind a blocked append: %v, want Unavailable", err)
		}
		time.Sleep(time.Second)
		if diff := cmp.Diff([]string{"slow"}, n.journal.commands()); diff != "" {
			t.Errorf("applied commands (-want +got):\n%s", diff)
		}
	})
}

func TestPreviousTermEndIsTheOldLeadersLastAppend(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		want := time.Now()
		proposeVirtual(t, nodes[0], "last")
		isolate(nodes, 0)
		next := nodes[1+awaitVirtualLeader(t, nodes[1:])]
		proposeVirtual(t, next, "in the new term")
		if got := next.PreviousTermEnd(); !got.Equal(want) {
			t.Errorf("the previous term ended at %v, want %v", got, want)
		}
	})
}
