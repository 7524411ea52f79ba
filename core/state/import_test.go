package state

import (
	"bytes"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

func TestImportedUsageFollowsItsSource(t *testing.T) {
	r := newReplica(t)
	r.bill(func(s *core.ClusterSpec) {
		s.Accounts, s.Priority.HalfLife = []core.Account{{Name: "a"}}, core.Duration(core.MaxTimeLimit)
	})
	r.addNode("n1", 8, 1<<20)
	cost := func() uint64 { return maps.Collect(r.View().Bills())[cluster.Payer{Account: "a", User: "ann"}].Cost }
	report := func(seconds uint64) {
		r.accepted(core.ImportUsage{Bills: []core.ImportedBill{{Account: "a", User: "ann", Seconds: seconds}}})
	}
	r.report(r.runFor("ann", "a", "n1"), core.JobCompleted)
	own := cost()
	want(t, "has own usage", own > 0, true)
	report(100)
	report(100)
	want(t, "after a repeated import", cost(), own+100_000)
	report(20)
	want(t, "after a reset there", cost(), own+20_000)
	r.accepted(core.ResetUsage{Account: "a"})
	r.restart()
	report(25)
	want(t, "after a reset here", cost(), 5000)
	r.report(r.runFor("ann", "a", "n1"), core.JobCompleted)
	report(0)
	want(t, "after a reset in both", cost(), own)
}

func TestImportedDrainWaitsForItsNode(t *testing.T) {
	r, since := newReplica(t), time.Unix(1_000_000, 0).UTC()
	for _, name := range []string{"n1", "n2"} {
		r.accepted(core.DrainNode{Name: name, Drain: true, Reason: "bad DIMM", By: "ann", Since: since})
	}
	r.accepted(core.DrainNode{Name: "n2"})
	r.restart()
	want(t, "outages", slices.Collect(r.View().Outages()), []core.Outage{{Node: "n1", Start: since, Reason: "bad DIMM", By: "ann"}})
	r.addNode("n1", 8, 1<<20)
	r.addNode("n2", 8, 1<<20)
	n := r.View().Node("n1")
	want(t, "n1", []any{n.State(), n.Why(), n.DrainedBy, n.ChangedAt.Unix()}, []any{core.NodeDrained, "bad DIMM", "ann", since.Unix()})
	want(t, "n2", r.View().Node("n2").State(), core.NodeIdle)
	r.accepted(core.DrainNode{Name: "n1"})
	r.addNode("n1", 8, 1<<20)
	want(t, "n1 after a resume", r.View().Node("n1").State(), core.NodeIdle)
}

// restart replaces the store by one that has read its snapshot.
func (r *replica) restart() {
	r.t.Helper()
	if err := r.Store.Restore(bytes.NewReader(snapshot(r.t, r.Store))); err != nil {
		r.t.Fatal(err)
	}
}
