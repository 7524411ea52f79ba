package state

import (
	"bytes"
	"maps"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// busyWithBills adds what the sixth format brought: bills of who runs something, and of who
// does not any more.
func busyWithBills(t testing.TB) *replica {
	r := busyWithAttempts(t)
	r.bill(func(s *core.ClusterSpec) {
		s.Accounts = []core.Account{{Name: "physics", Shares: 2}, {Name: "biology"}}
		s.Priority = core.PriorityRules{FairShare: 1000, HalfLife: core.Duration(time.Hour)}
	})
	r.addNode("n6", 8, 0)
	r.report(r.runFor("ann", "biology", "n6"), core.JobCompleted)
	r.runFor("bob", "biology", "n6")
	return r
}

// bill changes the specification as a leader of today does.
func (r *replica) bill(change func(*core.ClusterSpec)) {
	r.t.Helper()
	spec, index := r.View().Spec()
	change(&spec)
	one[core.SpecReplaced](r, core.ReplaceSpec{Spec: spec, Seen: index, By: "root", Bills: true})
}

func (r *replica) runFor(user, account, node string) core.JobID {
	r.t.Helper()
	return r.mustStart(r.submit(job(func(s *core.JobSpec) { s.User, s.Account = user, account }))[0], node)
}

// costs returns what everybody's jobs have cost by now, in whole billed seconds.
func (r *replica) costs() map[cluster.Payer]uint64 {
	costs := map[cluster.Payer]uint64{}
	for payer, cost := range r.View().Rules().Costs(r.now, r.View().Bills()) {
		costs[payer] = (cost + 500) / 1000
	}
	return costs
}

func TestJobsCostTheirPayersWhatTheyHoldWhileTheyHoldIt(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	r.runFor("eve", "", "n1") // before there is a specification
	r.bill(func(s *core.ClusterSpec) { s.Priority.HalfLife = core.Duration(core.MaxTimeLimit) })
	first, second := r.runFor("ann", "x", "n1"), r.runFor("ann", "y", "n1")
	r.now = r.now.Add(100 * time.Second)
	r.report(first, core.JobCompleted)
	r.now = r.now.Add(100 * time.Second)
	want(t, "costs", r.costs(), map[cluster.Payer]uint64{{User: "ann"}: 103 + 201, {User: "eve"}: 206})
	r.report(second, core.JobFailed)
	r.now = r.now.Add(time.Hour)
	if got := r.costs()[cluster.Payer{User: "ann"}]; got != 305 {
		t.Errorf("after all jobs are over, an hour later, the bill is %d", got)
	}
}

func TestBillsGoOnUnderAnotherSpecification(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	r.bill(func(s *core.ClusterSpec) { s.Priority.HalfLife = core.Duration(core.MaxTimeLimit) })
	id := r.runFor("ann", "", "n1")
	r.now = r.now.Add(99 * time.Second)
	r.specify(func(s *core.ClusterSpec) { s.Priority.Billing.CPU = 10_000 })
	r.now = r.now.Add(99 * time.Second)
	r.report(id, core.JobCompleted)
	want(t, "costs", r.costs(), map[cluster.Payer]uint64{{User: "ann"}: 100 + 1000})
	r.specify(func(s *core.ClusterSpec) { s.Priority.HalfLife = core.Duration(time.Minute) })
	r.now = r.now.Add(time.Hour)
	one[core.Forgotten](r, core.Forget{})
	want(t, "costs after sixty half-lives", r.costs(), map[cluster.Payer]uint64{})
}

func TestNobodyIsBilledBeforeALeaderSaysSoBelowLevel10(t *testing.T) {
	r := atLevel(feature.Served, newReplica(t))
	r.addNode("n1", 8, 0)
	r.specify(func(s *core.ClusterSpec) { s.Priority.FairShare = 1000 })
	r.runFor("ann", "", "n1")
	if got := maps.Collect(r.View().Bills()); len(got) > 0 {
		t.Errorf("a replica that replays an older leader's log differs from one that does not: %v", got)
	}
}

func TestRestoredBillsGrowAsTheyDid(t *testing.T) {
	r := busyWithBills(t)
	copied := New()
	if err := copied.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	want(t, "bills", maps.Collect(copied.View().Bills()), maps.Collect(r.View().Bills()))
}

func TestSnapshotRestoresAfterTheUsageOfASuspendedJobExpired(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	r.bill(func(s *core.ClusterSpec) { s.Priority.HalfLife = core.Duration(time.Minute) })
	id := r.runFor("ann", "", "n1")
	r.apply(core.SuspendJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "root"})
	r.now = r.now.Add(time.Hour)
	one[core.Forgotten](r, core.Forget{})
	want(t, "costs", r.costs(), map[cluster.Payer]uint64{})
	if err := New().Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
}
