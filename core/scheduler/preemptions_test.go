package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

// withEachPolicy runs a test with policies that do and do not keep room for a preemptor.
func withEachPolicy(t *testing.T, test func(*testing.T, func(*cluster) *scheduler.Scheduler)) {
	for i, policy := range settlingPolicies {
		t.Run(fmt.Sprint("policy ", i), func(t *testing.T) {
			test(t, func(c *cluster) *scheduler.Scheduler { return c.scheduler(scheduler.Config{}, policy(), forgetful()) })
		})
	}
}

func TestQOSDecidesWhereATierContradictsIt(t *testing.T) {
	withEachPolicy(t, func(t *testing.T, begin func(*cluster) *scheduler.Scheduler) {
		c := newCluster(t, size(2, 1000))
		c.specify(func(s *core.ClusterSpec) {
			s.Partitions = []core.Partition{{Name: "shared", Default: true, Preempt: core.PreemptRequeue}, {Name: "owner", Tier: 2}}
			s.QOS = []core.QOS{{Name: "urgent", Preempts: []string{"normal"}}, {Name: "normal", Preempt: core.PreemptRequeue}, {Name: "own"}}
			allowQOS(s)
		})
		s, random := begin(c), rand.New(rand.NewPCG(0, 0))
		urgent := c.submit(2, inLab, withQOS("urgent"), inPartition("shared"))
		c.runCycles(s)
		c.submit(2, inLab, withQOS("normal"), inPartition("owner"))
		if n := c.runUntilQuiet(s, random); n != 0 {
			t.Errorf("%d preemptions, want none", n)
		}
		c.wants(urgent, core.JobRunning)
		own := c.submit(2, inLab, withQOS("own"), inPartition("owner")) // its tier still counts
		c.runUntilQuiet(s, random)
		c.wants(own, core.JobRunning)
	})
}

func TestFreedRoomGoesToThePreemptor(t *testing.T) {
	licensed := func(count int) func(*core.JobSpec) {
		return func(s *core.JobSpec) { s.Terms = &core.Terms{Licenses: core.Gres(fmt.Sprint("lic:", count))} }
	}
	type edits = []func(*core.JobSpec)
	for name, test := range map[string]struct {
		cpus              uint32
		victim, preemptor edits
	}{
		"by tier":      {2, nil, edits{inPartition("top")}},
		"by QOS":       {2, edits{withQOS("normal")}, edits{withQOS("urgent")}},
		"for licenses": {8, edits{licensed(1)}, edits{inPartition("top"), licensed(2)}},
	} {
		for _, mode := range []string{core.PreemptRequeue, core.PreemptCancel} {
			for _, failover := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/failover %v", name, mode, failover), func(t *testing.T) {
					withEachPolicy(t, func(t *testing.T, begin func(*cluster) *scheduler.Scheduler) {
						c := newCluster(t, size(test.cpus, 1000))
						c.specify(func(s *core.ClusterSpec) {
							s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: mode}, {Name: "top", Tier: 1}}
							s.QOS = []core.QOS{{Name: "urgent", Preempts: []string{"normal"}}, {Name: "normal"}}
							s.Licenses, s.Jobs.ReclaimLicenses = "lic:2", new(true)
							allowQOS(s)
						})
						s, low := begin(c), append(edits{inLab}, test.victim...)
						victims := []core.JobID{c.submit(1, low...), c.submit(1, low...)}
						older := c.submit(1, low...)
						c.runCycles(s)
						preemptor := c.submit(2, append(edits{inLab}, test.preemptor...)...)
						c.runCycles(s)
						rival := c.submit(2, append(edits{inLab}, test.preemptor...)...)
						c.must(core.UpdateJobs{
							JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: rival}}}, By: "root",
							Changes: core.JobChanges{Priority: new(uint32(1 << 30))},
						})
						if failover {
							s = begin(c)
						}
						for _, id := range victims {
							c.runCycles(s)
							c.wants(id, core.JobCompleting)
							c.wants(older, core.JobPending)
							c.end(id)
						}
						c.runCycles(s)
						c.wants(preemptor, core.JobRunning)
					})
				})
			}
		}
	}
}

// stacked returns a node on which a job has suspended another, and is exiting for a third that may not suspend that one.
func stacked(t *testing.T, begin func(*cluster) *scheduler.Scheduler) (c *cluster, s *scheduler.Scheduler, low, middle, high core.JobID) {
	c = newCluster(t, size(2, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{
			{Name: "high", Preempts: []string{"middle"}},
			{Name: "middle", Preempts: []string{"low"}, Preempt: core.PreemptRequeue},
			{Name: "low", Preempt: core.PreemptSuspend},
		}
		allowQOS(s)
	})
	s = begin(c)
	run := func(qos string) core.JobID {
		defer c.runCycles(s)
		return c.submit(2, inLab, withQOS(qos))
	}
	low, middle, high = run("low"), run("middle"), run("high")
	c.pass(time.Minute)
	c.end(middle)
	c.wants(low, core.JobSuspended)
	return c, s, low, middle, high
}

func TestSuspendedJobLeavesFreedCPUsToThePreemptor(t *testing.T) {
	withEachPolicy(t, func(t *testing.T, begin func(*cluster) *scheduler.Scheduler) {
		c, s, low, middle, high := stacked(t, begin)
		c.runCycles(s)
		c.wants(high, core.JobRunning)
		c.wants(middle, core.JobPending)
		c.wants(low, core.JobSuspended)

		c, _, low, _, _ = stacked(t, begin)
		c.pass(time.Minute) // the preemptor does not start
		c.must(core.ApplyPlan{})
		c.wants(low, core.JobRunning)
	})
}

func twoLargeVictims(t *testing.T) (c *cluster, s *scheduler.Scheduler) {
	c = newCluster(t, size(4, 1000), size(4, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptRequeue}, {Name: "top", Tier: 1}}
	})
	s = c.scheduler(scheduler.Config{}, settlingPolicies[1](), forgetful())
	c.submit(4)
	c.submit(4)
	c.runCycles(s)
	return c, s
}

func TestJobsShareTheRoomOfOneVictim(t *testing.T) {
	c, s := twoLargeVictims(t)
	for range 2 {
		c.submit(1, inPartition("top"))
		c.runCycles(s)
	}
	c.submit(1, inPartition("top"), array("1-2"))
	n := c.runUntilQuiet(s, rand.New(rand.NewPCG(0, 0)))
	if running := c.store.View().Counts().Of(core.JobRunning); n != 0 || running != 5 {
		t.Errorf("%d further preemptions and %d running jobs, want 0 and 5", n, running)
	}
}

func TestHeldPreemptorKeepsNoRoom(t *testing.T) {
	c, s := twoLargeVictims(t)
	id := c.submit(4, inPartition("top"))
	c.runCycles(s)
	c.must(core.HoldJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, Hold: core.HeldByUser, By: "ada"})
	c.runUntilQuiet(s, rand.New(rand.NewPCG(0, 0)))
	c.wants(1, core.JobRunning)
	c.wants(2, core.JobRunning)
}

func TestDelayedJobStartsWhenItsDelayEnds(t *testing.T) {
	c := newCluster(t, size(1, 1000))
	s, id := c.scheduler(scheduler.Config{}, settlingPolicies[1](), forgetful()), c.submit(1)
	for range 2 {
		c.runCycles(s)
		c.must(core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "ada"})
		c.end(id)
	}
	c.runCycles(s)
	c.waitsFor(id, core.ReasonBeginTime, "requeued 2 times in quick succession: must not start before 2000-01-01T00:00:01Z")
	c.pass(time.Second)
	c.runCycles(s)
	c.wants(id, core.JobRunning)
}
