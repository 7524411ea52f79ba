package scheduler_test

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func (c *cluster) limitDebugQOS(limits core.Limits) {
	c.specify(func(s *core.ClusterSpec) { s.QOS = []core.QOS{{Name: "debug", Limits: limits}} })
}

func TestExclusiveJobGetsOnlyNodesWithinItsLimits(t *testing.T) {
	c := newCluster(t, size(16, 1000), size(4, 1000), size(4, 1000))
	c.limitDebugQOS(core.Limits{PerJob: core.Bounds{CPUs: bound(4)}, PerUser: core.Bounds{CPUs: bound(6)}})
	exclusive := func(s *core.JobSpec) { s.Exclusive = true }
	first, second := c.submit(1, debugQOS, exclusive), c.submit(1, debugQOS, exclusive)
	large := c.submit(1, debugQOS, exclusive, func(s *core.JobSpec) { s.Terms = &core.Terms{NodeList: "n1"} })
	c.cycle()
	if out := c.cycle(); out.Refused != 0 || !slices.Equal(c.nodesOf(first), []string{"n2"}) {
		t.Fatalf("the first job is on %v after %+v, want n2", c.nodesOf(first), out)
	}
	c.waitsFor(second, "QOSMaxCpuPerUserLimit", "limit of 6 CPUs")
	c.waitsFor(large, "QOSMaxCpuPerJobLimit", "at most 4 CPUs per job, not 16")
}

func TestUntypedGPURequestAvoidsALimitedType(t *testing.T) {
	c := newCluster(t, core.Resources{CPUs: 4, MemoryMiB: 1000, Gres: "gpu:a100:2"}, core.Resources{CPUs: 4, MemoryMiB: 1000, Gres: "gpu:t4:2"})
	c.limitDebugQOS(core.Limits{PerJob: core.Bounds{Gres: "gpu:a100:1"}})
	id := c.submit(1, debugQOS, func(s *core.JobSpec) { s.Gres = "gpu:2" })
	if c.cycle(); !slices.Equal(c.nodesOf(id), []string{"n2"}) {
		t.Errorf("the job is on %v, want n2", c.nodesOf(id))
	}
}

func TestNodeRangeStaysWithinTheNodeLimit(t *testing.T) {
	c := newCluster(t, size(4, 1000), size(4, 1000), size(4, 1000))
	c.limitDebugQOS(core.Limits{PerJob: core.Bounds{Nodes: bound(2)}})
	wide := c.submit(1, debugQOS, func(s *core.JobSpec) { s.Tasks, s.MaxNodes = 12, 12 })
	spread := c.submit(1, debugQOS, func(s *core.JobSpec) { s.Tasks, s.MaxNodes, s.Terms = 3, 3, &core.Terms{Spread: true} })
	if c.cycle(); len(c.nodesOf(spread)) != 2 {
		t.Errorf("the spread job is on %v, want two nodes", c.nodesOf(spread))
	}
	c.waitsFor(wide, "QOSMaxNodePerJobLimit", "at most 2 nodes per job, not 3")
}

func TestPartitionListRespectsTheSubmittedLimit(t *testing.T) {
	c := newCluster(t, size(4, 1000))
	c.limitDebugQOS(core.Limits{PerUser: core.Bounds{Submitted: bound(1)}})
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, State: core.PartitionDown}, {Name: "debug", QOS: "debug"}}
	})
	for range 3 {
		c.submit(1, func(s *core.JobSpec) { s.Terms = &core.Terms{Partitions: "main,debug"} })
	}
	if first, next := c.cycle(), c.cycle(); first.Started != 1 || next.Started+next.Refused != 0 {
		t.Errorf("got %+v, then %+v; want one start, then no attempt", first, next)
	}
}
