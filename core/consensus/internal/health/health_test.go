package health

import (
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/reach"
)

func TestFollowerStaysReadyForTheGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := membertest.StartRaft(t, membertest.NewClient(t, "c").Server, "a", "b", "c")
		mon := NewMonitor(Config{HeartbeatTimeout: time.Second, LeaderGrace: 6 * time.Second})
		if mon.hasLeader(r, Leadership{}) {
			t.Error("ready before any leader")
		}
		for ago, want := range map[time.Duration]bool{5 * time.Second: true, 6 * time.Second: false} {
			mon.followed = time.Now().Add(-ago)
			if got := mon.hasLeader(r, Leadership{}); got != want {
				t.Errorf("%v after the leader: %t", ago, got)
			}
		}
	})
}

func TestOnlyTheFirstBacklogCountsAsReplay(t *testing.T) {
	mon := NewMonitor(Config{Progress: raftstate.NewProgress()})
	mon.Progress.Deliver(5)
	for _, tc := range []struct {
		target, commit uint64
		caughtUp, want bool
	}{{0, 7, false, false}, {9, 7, false, true}, {9, 5, false, false}, {3, 7, true, false}} {
		mon.target, mon.caughtUp = tc.target, tc.caughtUp
		if got := mon.isReplaying(tc.commit); got != tc.want {
			t.Errorf("%+v: got %t", tc, got)
		}
	}
}

func TestOnlyAChangeOfLeadershipWakesItsReaders(t *testing.T) {
	mon := NewMonitor(Config{})
	_, changed := mon.Leadership()
	if mon.publish(Leadership{}) || !mon.publish(Leadership{Term: 2}) {
		t.Fatal("only the second value differs")
	}
	<-changed
	if l, _ := mon.Leadership(); l.Term != 2 {
		t.Errorf("%+v", l)
	}
}

func TestPortIsUnreachableAfterFailedProbesUntilOneSucceeds(t *testing.T) {
	p := &Paths{UnreachableAfter: 5 * time.Second, peers: map[string]*peer{"b#1": {}}}
	p.Faults = func() reach.Report { return reach.Report{} }
	probe := func(period time.Duration, result error) {
		for range period / pathTick {
			var probes sync.WaitGroup
			p.mu.Lock()
			p.probe(&probes, &p.peers["b#1"].raft, "b", func(string) error { return result })
			p.mu.Unlock()
			probes.Wait()
		}
	}
	for i, step := range []struct {
		period time.Duration
		result error
		want   bool
	}{{p.UnreachableAfter, io.EOF, false}, {pathTick, io.EOF, true}, {pathProbeEvery, nil, false}} {
		probe(step.period, step.result)
		if got := p.RaftFails("b#1"); got != step.want || got != (len(p.failures("b#1")) == 1) {
			t.Errorf("step %d: unreachable %t, %q", i, got, p.failures("b#1"))
		}
	}
}
