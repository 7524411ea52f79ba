package election

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/reach"
)

// newManager returns the manager of server a, which knows these reports.
func newManager(t *testing.T, reports map[string]reach.Report) *Manager {
	return &Manager{
		Server: membertest.NewClient(t, "c").Server, Contacts: raftstate.NewContacts(time.Hour, time.Hour, 0), UnreachableAfter: time.Minute,
		Matrix: func(c raftstate.Configuration) reach.Matrix {
			return reach.Matrix{Voters: c.Voters(), Reports: reports}
		},
	}
}

func TestTransferPrefersReachabilityThenStorageThenTheLog(t *testing.T) {
	for name, tc := range map[string]struct {
		b, c reach.Report
		want raft.ServerID
	}{
		"the longer log":  {want: "c#1"},
		"healthy storage": {c: reach.Report{LowSpace: true}, want: "b#1"},
		"reachability":    {b: reach.Report{Stranded: 1}, c: reach.Report{LowSpace: true}, want: "c#1"},
	} {
		m := newManager(t, map[string]reach.Report{"b#1": tc.b, "c#1": tc.c})
		m.Contacts.Answered("b#1", time.Now(), 1, 10)
		m.Contacts.Answered("c#1", time.Now(), 1, 20)
		if s, err := m.mostAdvanced(raftstate.Configuration{Servers: membertest.Voters("a", "b", "c").Servers}); s.ID != tc.want {
			t.Errorf("%s: chose %q, want %s: %v", name, s.ID, tc.want, err)
		}
	}
}

func TestPreVoteOfAVoterWithAStorageFaultIsRefusedForALimitedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newManager(t, map[string]reach.Report{"a#1": {}, "b#1": {LowSpace: true}})
		r := membertest.StartRaft(t, m.Server, "a", "b", "c")
		request := &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{ID: []byte("b#1")}, Term: 9, LastLogIndex: r.LastIndex()}
		for silence, wantTerm := range map[time.Duration]uint64{time.Second: 0, m.UnreachableAfter: 9} {
			rpc := m.FilterVotes(raft.RPC{Command: request}, time.Now().Add(-silence))
			if got := rpc.Command.(*raft.RequestPreVoteRequest).Term; got != wantTerm {
				t.Errorf("%v after the leader: term %d, want %d", silence, got, wantTerm)
			}
		}
	})
}
