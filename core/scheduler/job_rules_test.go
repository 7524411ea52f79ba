package scheduler_test

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestJobIsNotPreemptedBeforeItsMinimumRunTime(t *testing.T) {
	for mode, early := range map[string]core.JobState{core.PreemptRequeue: core.JobRunning, core.PreemptSuspend: core.JobSuspended} {
		c := newCluster(t, size(1, 1000))
		c.specify(func(s *core.ClusterSpec) {
			s.Jobs.MinRunTime = core.Duration(10 * time.Minute)
			s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: mode}, {Name: "urgent", Tier: 1}}
		})
		low := c.submit(1)
		c.planned()
		urgent := c.submit(1, inPartition("urgent"))
		c.pass(9 * time.Minute)
		c.planned()
		if c.wants(low, early); early != core.JobRunning {
			continue
		}
		forced := core.Preempt{Start: core.Start{Job: urgent, Nodes: c.nodesOf(low)}, Victims: []core.JobID{low}}
		c.must(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Cycle: 9, Preempts: []core.Preempt{forced}}})
		c.wants(low, core.JobRunning)
		c.pass(2 * time.Minute)
		c.planned()
		c.wants(low, core.JobCompleting)
	}
}

func TestJobsCountInAQOSThatTheirPartitionOverrides(t *testing.T) {
	c := newCluster(t, size(16, 1000))
	c.specify(func(s *core.ClusterSpec) {
		cpus := func(n uint32) core.Limits { return core.Limits{PerUser: core.Bounds{CPUs: &n}} }
		s.QOS = []core.QOS{{Name: "big", Limits: cpus(8)}, {Name: "normal", Limits: cpus(2)}}
		s.Partitions = []core.Partition{{Name: "main", Default: true}, {Name: "wide", QOS: "big", QOSOverrides: true}}
	})
	normal := func(s *core.JobSpec) { s.QOS = "normal" }
	first := c.submit(2, normal)
	var wide []core.JobID
	for range 3 {
		wide = append(wide, c.submit(4, normal, inPartition("wide")))
	}
	c.planned()
	c.wants(first, core.JobRunning)
	c.wants(wide[1], core.JobRunning)
	c.end(first)
	later := c.submit(1, normal)
	c.planned()
	c.waitsFor(wide[2], "QOSMaxCpuPerUserLimit", "QOS big")
	c.waitsFor(later, "QOSMaxCpuPerUserLimit", "QOS normal")
}

func TestJobGetsTheRulesOfThePartitionInWhichItStarts(t *testing.T) {
	for down, want := range []core.Resources{size(4, 1000), size(1, 100)} {
		for _, list := range []string{"main,whole", "whole,main"} {
			c := newCluster(t, size(4, 1000))
			c.specify(func(s *core.ClusterSpec) {
				s.Partitions = []core.Partition{
					{Name: "main", Default: true, MemPerCPU: 100},
					{Name: "whole", MemPerCPU: 200, Jobs: core.JobRules{WholeNodes: new(true)}},
				}
				s.Partitions[down].State = core.PartitionDown
			})
			id := c.submit(1, func(s *core.JobSpec) {
				s.Terms = &core.Terms{}
				s.Partition, s.Terms.Partitions = core.SplitPartitions(list)
				s.SetOmitted(core.OmittedMemory | core.OmittedExclusive)
			})
			c.planned()
			if got := c.job(id).Placements; len(got) != 1 || got[0].Resources != want {
				t.Errorf("%s with partition %d down: the job holds %v, want %v", list, down, got, want)
			}
		}
	}
}

func TestJobWithAllMemoryTakesThatOfAnyNode(t *testing.T) {
	c := newCluster(t, size(4, 1000), size(4, 3000))
	c.specify(func(s *core.ClusterSpec) { s.Jobs.DefaultMemory.All = true })
	none := func(s *core.JobSpec) { s.MemoryMiB = 0 }
	ids := []core.JobID{c.submit(1, none), c.submit(1, none), c.submit(1, none)}
	c.planned()
	c.wants(ids[2], core.JobPending)
	var all core.Resources
	for _, id := range ids[:2] {
		c.wants(id, core.JobRunning)
		all = all.Plus(c.job(id).Placements[0].Resources)
	}
	if all != size(2, 4000) {
		t.Errorf("the jobs hold %v, want 2 CPUs and all memory", all)
	}
}

func TestUncountedMemoryOnlySelectsNodes(t *testing.T) {
	c := newCluster(t, size(4, 1000), size(2, 3000))
	c.specify(func(s *core.ClusterSpec) { s.Jobs.CountMemory = new(false) })
	large := func(s *core.JobSpec) { s.MemoryMiB = 2000 }
	ids := []core.JobID{c.submit(1, large), c.submit(1, large), c.submit(1, large)}
	c.planned()
	c.wants(ids[0], core.JobRunning)
	c.wants(ids[1], core.JobRunning)
	c.wants(ids[2], core.JobPending)
}

func TestJobsDoNotAgeWhileHeldOrDependent(t *testing.T) {
	c := newCluster(t, size(1, 1000))
	c.specify(func(s *core.ClusterSpec) { s.Priority.Age = 100_000 })
	first := c.submit(1)
	c.planned()
	held := c.submit(1, func(s *core.JobSpec) { s.Hold = true })
	dependent := c.submit(1, func(s *core.JobSpec) {
		s.Terms = &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterAny, On: core.JobRef{ID: first}}}}
	})
	c.pass(time.Hour)
	waiting := c.submit(1)
	c.pass(time.Hour)
	c.must(core.ReleaseJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: held}}}, By: "root"})
	c.end(first)
	c.planned()
	c.wants(waiting, core.JobRunning)
	c.wants(dependent, core.JobPending)
}

func TestRequeuedJobDoesNotOvertakeItsPreemptor(t *testing.T) {
	c := newCluster(t, size(1, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "fast", Preempts: []string{"normal"}}, {Name: "normal", Preempt: core.PreemptRequeue}}
	})
	low := c.submit(1, func(s *core.JobSpec) { s.QOS = "normal" })
	c.planned()
	fast := c.submit(1, func(s *core.JobSpec) { s.QOS = "fast" })
	c.planned()
	c.wants(low, core.JobCompleting)
	c.end(low)
	c.planned()
	c.wants(low, core.JobPending)
	c.wants(fast, core.JobRunning)
}

func TestLimitCountsASharedNodeOnce(t *testing.T) {
	c := newCluster(t, size(3, 1000), size(3, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "one", Limits: core.Limits{Group: core.Bounds{Nodes: new(uint32(1))}}}}
	})
	var ids []core.JobID
	for range 4 {
		ids = append(ids, c.submit(1, func(s *core.JobSpec) { s.QOS = "one" }))
	}
	c.planned()
	c.planned()
	for _, id := range ids[:3] {
		if c.wants(id, core.JobRunning); c.nodesOf(id)[0] != c.nodesOf(ids[0])[0] {
			t.Errorf("job %d runs on a second node", id)
		}
	}
	c.wants(ids[3], core.JobPending)
}

func TestHigherTierDoesNotPreemptWhereOnlyQOSMay(t *testing.T) {
	c := newCluster(t, size(1, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.Jobs.YieldToTiers = new(false)
		s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptCancel}, {Name: "urgent", Tier: 1}}
	})
	low := c.submit(1)
	c.planned()
	c.submit(1, inPartition("urgent"))
	c.planned()
	c.wants(low, core.JobRunning)
}
