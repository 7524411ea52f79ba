package scheduler_test

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
)

// withQuota returns a new scheduler, as after a failover, whose rule gives each user so many CPUs.
func (c *cluster) withQuota(cpus float64) *scheduler.Scheduler {
	return c.ruled(nativePolicy(sdk.Policy{}), quotaGate(cpus))
}

func quotaGate(cpus float64) scheduler.Gate {
	return ruleGate("quota", sdk.Rule{Count: countCPUs, Defer: func(job *sdk.Job, c *sdk.Cluster) string {
		if c.Counts[job.User]+float64(job.CPUs) > cpus {
			return "over quota"
		}
		return ""
	}})
}

func TestQuotaCountsEveryComponent(t *testing.T) {
	same := func(*core.JobSpec) {}
	c := newCluster(t, size(4, 0), size(4, 0), size(4, 0), size(4, 0), size(4, 0), size(4, 0))
	first, second := c.submitHet(same, same), c.submitHet(same, same)
	others := c.submit(4, otherUser)
	s := c.withQuota(12)
	c.cycles(s, 3)
	c.wantsAll(first, core.JobRunning)
	c.wantsAll(second, core.JobPending)
	c.wants(others, core.JobRunning)

	c.end(first + 1)
	c.cycles(s, 2)
	c.wantsAll(second, core.JobRunning)
}

func TestNewLeaderCountsTheRunningJobs(t *testing.T) {
	c := newCluster(t, size(16, 0))
	first, second := c.submit(4), c.submit(4)
	c.cycles(c.withQuota(6), 2)
	s := c.withQuota(6)
	c.cycles(s, 2)
	c.wants(second, core.JobPending)
	c.end(first)
	c.cycles(s, 1)
	c.wants(second, core.JobRunning)
}

func TestQuotaBindsPreemptorsAndForgetsVictims(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0))
	c.must(core.ReplaceSpec{Spec: core.ClusterSpec{Partitions: []core.Partition{
		{Name: core.DefaultPartition, Default: true, Preempt: core.PreemptCancel}, {Name: "top", Tier: 1},
	}}})
	victims := []core.JobID{c.occupy("n1", 4, otherUser), c.occupy("n2", 4, otherUser)}
	onTop := func(s *core.JobSpec) { s.Partition = "top" }
	c.submit(4, onTop)
	c.submit(4, onTop)
	s := c.withQuota(4)
	for range 4 {
		c.cycles(s, 1)
		for _, id := range victims {
			if c.job(id).State == core.JobCompleting {
				c.end(id)
			}
		}
	}
	if got := c.runningOf(); got["ada"] != 1 || got["bob"] != 1 {
		t.Errorf("the users run %v jobs, want one each", got)
	}
}
