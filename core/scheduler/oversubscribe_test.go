package scheduler_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/test/testenv"
)

func (c *cluster) allowSharing(rule core.Oversubscribe) {
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{
			{Name: "main", Default: true, Preempt: core.PreemptCancel, Jobs: core.JobRules{Oversubscribe: rule}},
			{Name: "other"},
			{Name: "urgent", Tier: 1},
		}
	})
}

func oversubscribing(s *core.JobSpec) { s.Terms = &core.Terms{Oversubscribe: true} }

func TestJobsShareCPUs(t *testing.T) {
	type job struct {
		cpus   uint32
		edit   func(*core.JobSpec)
		starts bool
	}
	plain := func(*core.JobSpec) {}
	large := func(s *core.JobSpec) { s.MemoryMiB = 600 }
	force, yes := core.Oversubscribe{Jobs: 2, Force: true}, core.Oversubscribe{Jobs: 2}
	for name, test := range map[string]struct {
		rule core.Oversubscribe
		jobs []job
	}{
		"forced":            {force, []job{{4, plain, true}, {4, plain, true}, {1, plain, false}}},
		"in rows":           {force, []job{{3, plain, true}, {3, plain, true}, {2, plain, false}}},
		"never too wide":    {force, []job{{1, plain, true}, {5, plain, false}}},
		"not memory":        {force, []job{{4, large, true}, {4, large, false}}},
		"other partition":   {force, []job{{2, inPartition("other"), true}, {2, plain, true}, {2, plain, true}, {1, plain, false}}},
		"on request":        {yes, []job{{4, oversubscribing, true}, {4, oversubscribing, true}, {1, oversubscribing, false}}},
		"not the first":     {yes, []job{{4, plain, true}, {1, oversubscribing, false}}},
		"not the second":    {yes, []job{{4, oversubscribing, true}, {1, plain, false}}},
		"not without a key": {core.Oversubscribe{}, []job{{4, oversubscribing, true}, {1, oversubscribing, false}}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, size(4, 1000))
			c.allowSharing(test.rule)
			s := c.sharing(backfill.Options{})
			for _, j := range test.jobs {
				id := c.submit(j.cpus, j.edit)
				c.runCycles(s)
				if running := c.job(id).State == core.JobRunning; running != j.starts {
					t.Fatalf("job %d runs: %v", id, running)
				}
			}
		})
	}
}

func TestSharingJobsTakeIdleCPUsFirst(t *testing.T) {
	c := newCluster(t, size(4, 1000), size(4, 1000))
	c.allowSharing(core.Oversubscribe{Jobs: 4, Force: true})
	a, b := c.submit(4), c.submit(4)
	c.runCycles(c.sharing(backfill.Options{}))
	if c.nodesOf(a)[0] == c.nodesOf(b)[0] {
		t.Error("two jobs share a node beside an idle one")
	}
}

func TestPreemptionEndsAllJobsOnSharedCPUs(t *testing.T) {
	c := newCluster(t, size(4, 1000))
	c.allowSharing(core.Oversubscribe{Jobs: 2, Force: true})
	s := c.sharing(backfill.Options{})
	a, b := c.submit(4), c.submit(4)
	c.runCycles(s)
	urgent := c.submit(4, inPartition("urgent"))
	c.runCycles(s)
	c.wants(a, core.JobCompleting)
	c.wants(b, core.JobCompleting)
	c.end(a)
	c.end(b)
	c.runCycles(s)
	c.wants(urgent, core.JobRunning)
}

func TestSuspendedJobResumesOnSharedCPUs(t *testing.T) {
	c := newCluster(t, size(4, 1000))
	c.allowSharing(core.Oversubscribe{Jobs: 2, Force: true})
	a, _ := c.submit(4), c.submit(4)
	c.runCycles(c.sharing(backfill.Options{}))
	selection := core.JobSelection{Refs: []core.JobRef{{ID: a}}}
	c.must(core.SuspendJobs{JobSelection: selection, By: "root"})
	c.must(core.ResumeJobs{JobSelection: selection, By: "root"})
	c.wants(a, core.JobRunning)
}

func TestEveryWaitEndsAmongSharingJobs(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := newCluster(t, size(4, 100_000), size(4, 100_000))
		c.allowSharing(core.Oversubscribe{Jobs: 2})
		s := c.sharing(backfill.Options{})
		minutes := func(s *core.JobSpec) { s.TimeLimit = time.Duration(2+random.IntN(4)) * time.Minute }
		var all, wide []core.JobID
		for minute := range 60 {
			for range 4 {
				all = append(all, c.submit(1+random.Uint32N(2), oversubscribing, minutes))
			}
			if minute == 5 {
				wide = []core.JobID{c.submit(4, minutes), c.submit(4, minutes, oversubscribing)}
				all = append(all, wide...)
			}
			c.runCycles(s)
			c.pass(time.Minute)
			cpus := map[string]uint32{}
			for _, id := range all {
				if job := c.job(id); job.State == core.JobRunning {
					cpus[job.Placements[0].Node] += job.Placements[0].CPUs * 2 / max(job.PlacedBy().JobsPerCPU, 1)
					if job.Ran(c.clock()) >= job.Spec.TimeLimit {
						c.end(id)
					}
				}
			}
			for node, halves := range cpus {
				if halves > 8 {
					t.Fatalf("seed %d: node %s has %d halves of its 4 CPUs allocated", seed, node, halves)
				}
			}
		}
		for _, id := range wide {
			if c.job(id).State == core.JobPending {
				t.Errorf("seed %d: job %d still waits", seed, id)
			}
		}
	}
}

func TestJobPreemptsOnlyIfItCannotShare(t *testing.T) {
	for memory, victim := range map[uint64]core.JobState{400: core.JobRunning, 600: core.JobCompleting} {
		c := newCluster(t, size(4, 1000))
		c.specify(func(s *core.ClusterSpec) {
			sharing := core.JobRules{Oversubscribe: core.Oversubscribe{Jobs: 2, Force: true}}
			s.Partitions = []core.Partition{{Name: "main", Default: true, Jobs: sharing}}
			s.QOS = []core.QOS{{Name: "low", Preempt: core.PreemptCancel}, {Name: "high", Preempts: []string{"low"}}}
		})
		s := c.sharing(backfill.Options{})
		low := c.submit(4, func(s *core.JobSpec) { s.QOS, s.MemoryMiB = "low", memory })
		c.runCycles(s)
		high := c.submit(4, func(s *core.JobSpec) { s.QOS, s.MemoryMiB = "high", memory })
		c.runCycles(s)
		c.wants(low, victim)
		if victim == core.JobCompleting {
			c.end(low)
			c.runCycles(s)
		}
		c.wants(high, core.JobRunning)
	}
}
