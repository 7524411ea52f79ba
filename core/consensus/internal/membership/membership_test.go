package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// TestWhoDoesNotLeadAnyMoreJudgesNobodysSilence: nobody answers a leader that has just handed over, and who is to be
// removed then, as when two of three are scaled away at once, must ask its successor instead of being refused.
func TestFormerLeaderDoesNotReportLostQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newManager(t, "a", "b", "c")
		membertest.StartRaft(t, m.Server, "a", "b", "c")
		if err := m.checkQuorumWithout(t.Context(), m.Committed.Get(), "c#1"); core.KindOf(err) != core.NotLeader {
			t.Errorf("removing a voter gives %v, want who leads", err)
		}
	})
}

// newManager returns the manager of server a, among these voters.
func newManager(t *testing.T, voters ...string) *Manager {
	client := membertest.NewClient(t, "c")
	client.Committed.Record(5, membertest.Voters(voters...))
	return New(Config{
		Server: client.Server, Client: client, Committed: client.Committed, Contacts: raftstate.NewContacts(time.Second, time.Second, 0),
		ElectionTimeout: time.Second, CleanupDeadAfter: time.Minute,
	})
}

func TestDeadVoterIsRemovedOnlyWhileAMajorityAndThreeVotersRemain(t *testing.T) {
	for _, tc := range []struct {
		voters, alive []string
		want          raft.ServerID
	}{
		{[]string{"a", "b", "c"}, []string{"b"}, ""},
		{[]string{"a", "b", "c", "d"}, []string{"b", "c"}, "d#1"},
		{[]string{"a", "b", "c", "d"}, []string{"b"}, ""},
	} {
		a := &autopilot{Manager: newManager(t, tc.voters...)}
		for _, name := range tc.alive {
			a.Contacts.Answered(name+"#1", time.Now(), 1, 0)
		}
		if s, _ := a.deadServer(a.Committed.Get()); s.ID != tc.want {
			t.Errorf("%+v: removes %q", tc, s.ID)
		}
	}
}

func TestOnlyANewerConfigurationOfItsClusterRemovesAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newManager(t, "a", "b")
		membertest.StartRaft(t, m.Server, "a", "b")
		removal := &Removal{Server: m.Server, Committed: m.Committed, Logger: hclog.NewNullLogger(), Done: make(chan struct{})}
		removal.Observe("c", &transport.Members{Index: 4})
		removal.Observe("another", &transport.Members{Index: 6})
		if removal.IsRemoved() {
			t.Fatal("removed by an older configuration or another cluster's")
		}
		removal.Observe("c", &transport.Members{Index: 6})
		<-removal.Done
		if !removal.IsRemoved() {
			t.Error("not removed")
		}
	})
}
