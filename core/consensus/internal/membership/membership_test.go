package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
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
