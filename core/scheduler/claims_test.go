package scheduler_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/backfill"
)

func TestSuspendedJobKeepsItsCPUsFromLaterJobs(t *testing.T) {
	c := newCluster(t, size(4, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "high", Tier: 2}, {Name: "main", Default: true, Preempt: core.PreemptSuspend}}
	})
	victim, later := c.occupy("n1", 4), c.submit(1)
	first, s := c.submit(1, inPartition("high")), c.sharing(backfill.Options{})
	c.runCycles(s)
	c.wants(victim, core.JobSuspended)
	c.wants(later, core.JobPending)

	second := c.submit(2, inPartition("high")) // it may preempt the victim, so the claim does not bind it
	c.runCycles(s)
	c.wants(second, core.JobRunning)
	c.end(first)
	c.runCycles(s)
	c.wants(later, core.JobPending)
	c.end(second)
	c.wants(victim, core.JobRunning)
}

func TestJobSuspendedByAnOperatorClaimsNothingUntilResumed(t *testing.T) {
	c := newCluster(t, size(4, 0))
	paused := core.JobSelection{Refs: []core.JobRef{{ID: c.occupy("n1", 4)}}}
	c.must(core.SuspendJobs{JobSelection: paused, By: "root"})
	first, s := c.submit(1), c.sharing(backfill.Options{})
	c.runCycles(s)
	c.wants(first, core.JobRunning)
	c.must(core.ResumeJobs{JobSelection: paused, By: "root"})
	second := c.submit(1)
	c.runCycles(s)
	c.wants(second, core.JobPending)
}

func licenses(list core.Gres) func(*core.JobSpec) { return terms(core.Terms{Licenses: list}) }

func TestFirstJobThatLacksLicensesClaimsThem(t *testing.T) {
	c := newCluster(t, size(16, 0))
	c.specify(func(s *core.ClusterSpec) { s.Licenses = "lic:5" })
	holder := c.occupy("n1", 1, licenses("lic:2"))
	first := c.submit(1, licenses("lic:4"))
	spare, long := c.submit(1, licenses("lic:1"), lasts(2*time.Hour)), c.submit(1, licenses("lic:1"), lasts(2*time.Hour))
	short, s := c.submit(1, licenses("lic:1"), lasts(time.Minute)), c.sharing(backfill.Options{})
	c.runCycles(s)
	c.wants(spare, core.JobRunning)
	c.wants(short, core.JobRunning)
	c.waitsFor(long, core.ReasonPriority, "")
	c.end(short)
	c.end(holder)
	c.runCycles(s)
	c.wants(first, core.JobRunning)
}

func TestJobKeepsItsReservationWhileItLacksLicenses(t *testing.T) {
	c := newCluster(t, size(4, 0))
	c.specify(func(s *core.ClusterSpec) { s.Licenses = "lic:1" })
	c.occupy("n1", 2)
	first, s := c.submit(4, licenses("lic:1")), c.sharing(backfill.Options{})
	short := c.submit(1, licenses("lic:1"), lasts(time.Minute))
	c.runCycles(s)
	c.wants(short, core.JobRunning)
	c.waitsFor(first, core.ReasonLicenses, "")
	long := c.submit(1, lasts(10*time.Hour))
	c.runCycles(s)
	c.runCycles(s)
	c.wants(long, core.JobPending)
}

// withOwnPolicyInLow returns a scheduler whose partition "low" has a policy that knows nothing of reservations.
func (c *cluster) withOwnPolicyInLow() *scheduler.Scheduler {
	seat, own := newSeat(sharingPolicy(backfill.Options{})), newPolicy("old@1.0.0", firstFit)
	seat.own = map[string]scheduler.Policy{"low": own}
	return scheduler.New(scheduler.Config{}, c.store.View, c, seat, own, c.clock, hclog.NewNullLogger())
}

func TestPoliciesRespectEachOthersReservations(t *testing.T) {
	for _, tier := range []uint32{0, 2} {
		for _, limit := range []time.Duration{10 * time.Minute, core.Unlimited} {
			c := newCluster(t, size(4, 0), size(4, 0))
			c.specify(func(s *core.ClusterSpec) {
				s.Partitions = []core.Partition{{Name: "low"}, {Name: "main", Default: true, Tier: tier}}
			})
			s := c.withOwnPolicyInLow()
			running, wide := c.occupy("n1", 4, lasts(limit)), c.submit(4, onNodes(2))
			c.runCycles(s)
			short, long := c.submit(1, inPartition("low"), lasts(time.Minute)), c.submit(1, inPartition("low"), lasts(60*limit))
			c.runCycles(s)
			c.wants(short, core.JobRunning)
			c.wants(long, core.JobPending)
			c.end(running)
			c.end(short)
			c.runCycles(s)
			c.wants(wide, core.JobRunning)
		}
	}
}

func TestHeldJobClaimsNoNodesFromOtherPolicies(t *testing.T) {
	c := newCluster(t, size(4, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "low"}, {Name: "main", Default: true}}
	})
	s := c.withOwnPolicyInLow()
	c.occupy("n1", 2)
	wide := c.submit(4)
	c.runCycles(s)
	long := c.submit(1, inPartition("low"), lasts(10*time.Hour))
	c.must(core.HoldJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: wide}}}, Hold: core.HeldByUser, By: "ada"})
	c.runCycles(s)
	c.runCycles(s)
	c.wants(long, core.JobRunning)
}

func TestEveryWaitingJobHasAnEstimatedStart(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0))
	for range 4 {
		c.submit(1, tasks(7, 0), lasts(10*time.Minute))
	}
	s := c.sharing(backfill.Options{})
	c.runCycles(s)
	same(t, "reservations", len(s.Expected()), 1)
	estimates := s.Estimates()
	same(t, "estimates", len(estimates), 3)
	for i, estimate := range estimates {
		same(t, "job", estimate.Job, core.JobID(i+2))
		same(t, "start", estimate.At.Sub(start), time.Duration(i+1)*10*time.Minute)
	}
}

func TestLicenseClaimBindsOtherPolicies(t *testing.T) {
	c := newCluster(t, size(8, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.Licenses, s.Partitions = "lic:2", []core.Partition{{Name: "low"}, {Name: "main", Default: true}}
	})
	s, holder, first := c.withOwnPolicyInLow(), c.occupy("n1", 1, licenses("lic:1")), c.submit(1, licenses("lic:2"))
	c.runCycles(s)
	later := c.submit(1, licenses("lic:1"), inPartition("low"), lasts(2*time.Hour))
	c.runCycles(s)
	c.end(holder)
	c.runCycles(s)
	c.wants(first, core.JobRunning)
	c.wants(later, core.JobPending)
}

func TestRequeuedJobsThatSharedANodeBothReturnToIt(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0))
	module := core.Plugin{Name: "mender", Version: "1.0.0", Kind: core.PluginAutomation, SHA256: strings.Repeat("a", 64), Size: 1}
	c.must(core.BeginUpload{Upload: "u", SHA256: module.SHA256, Packed: 1})
	c.must(core.UploadPiece{Upload: "u", Data: []byte{0}})
	c.must(core.InstallPlugin{Upload: "u", Plugin: module})
	c.must(core.ActivatePlugin{Plugin: module.Ref(), Grants: []string{"action:" + core.ActionRequeue}, By: "root"})
	c.specify(func(s *core.ClusterSpec) { s.Jobs.RecoveryGrace = new(core.Duration(time.Hour)) })
	requeues := func(s *core.JobSpec) { s.Requeue = true }
	shared, alone := []core.JobID{c.occupy("n1", 1, requeues), c.occupy("n1", 1, requeues)}, c.occupy("n2", 4, requeues)
	later := c.submit(1)
	for _, id := range append(shared, alone) {
		c.must(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobNodeFail}}})
	}
	c.runCycles(c.sharing(backfill.Options{}))
	for id, node := range map[core.JobID]string{shared[0]: "n1", shared[1]: "n1", alone: "n2", later: "n1"} {
		if got := c.nodesOf(id); !slices.Equal(got, []string{node}) {
			t.Errorf("job %d runs on %v, want %s", id, got, node)
		}
	}
}
