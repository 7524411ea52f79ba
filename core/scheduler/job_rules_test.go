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

func TestJobIsExclusiveIfAnyOfItsPartitionsGivesWholeNodes(t *testing.T) {
	c := newCluster(t, size(4, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{
			{Name: "main", Default: true, State: core.PartitionDown}, {Name: "whole", Jobs: core.JobRules{WholeNodes: new(true)}},
		}
	})
	id := c.submit(1, func(s *core.JobSpec) { s.Terms = &core.Terms{Partitions: "main,whole"} })
	c.planned()
	if cpus := c.cpusOf(id); len(cpus) != 1 || cpus[0] != 4 {
		t.Errorf("the job holds %v CPUs, want all 4", cpus)
	}
}
