package scheduler_test

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func (c *cluster) registerShape(name string, cpus uint32, sockets, threads string) {
	c.must(core.RegisterNode{
		Name: name, Capacity: size(cpus, 1000), Agent: "agent-" + name,
		Labels: map[string]string{core.LabelSockets: sockets, core.LabelThreads: threads},
	})
}

func layout(l core.CPULayout) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Terms = &core.Terms{Layout: l} }
}

func wholeCores(s *core.JobSpec) { layout(core.CPULayout{ThreadsPerCore: 1})(s) }

func (c *cluster) cpusOf(id core.JobID) (cpus []uint32) {
	for _, placement := range c.job(id).Placements {
		cpus = append(cpus, placement.CPUs)
	}
	return cpus
}

func TestWholeCoresCountAsAllTheirThreads(t *testing.T) {
	c := newCluster(t)
	c.registerShape("smt", 8, "1", "2")
	first := c.submit(3, wholeCores, func(s *core.JobSpec) { s.MemoryMiB, s.MemPerCPU = 0, 100 })
	second, large := c.submit(2, wholeCores), c.submit(5, wholeCores)
	if out := c.cycle(); out.Refused != 0 || c.job(first).ShareOf("smt") != size(6, 300) {
		t.Fatalf("the job holds %v after %+v, want 6 CPUs and the memory of 3", c.job(first).Placements, out)
	}
	c.waitsFor(second, core.ReasonResources, "")
	c.waitsFor(large, core.ReasonBadConstraints, "requests 10 CPUs on one node")
}

func TestWholeCoresFillAMixedPartition(t *testing.T) {
	c := newCluster(t)
	c.registerShape("plain", 6, "1", "1")
	c.registerShape("smt", 8, "1", "2")
	both := c.submit(2, wholeCores, onNodes(2))
	if c.cycle(); !slices.Equal(c.cpusOf(both), []uint32{2, 4}) && !slices.Equal(c.cpusOf(both), []uint32{4, 2}) {
		t.Fatalf("a job on both kinds holds %v", c.job(both).Placements)
	}
	c.end(both)
	six, four := c.submit(6, wholeCores), c.submit(4, wholeCores)
	if out := c.cycle(); out.Refused != 0 || c.job(six).ShareOf("plain").CPUs != 6 || !slices.Equal(c.cpusOf(four), []uint32{8}) {
		t.Errorf("got %v and %v after %+v", c.job(six).Placements, c.job(four).Placements, out)
	}
	if !slices.Equal(c.nodesOf(six), []string{"plain"}) {
		t.Errorf("six cores are on %v", c.nodesOf(six))
	}
}

func TestLimitsCountTheThreadsOfWholeCores(t *testing.T) {
	c := newCluster(t)
	c.registerShape("smt", 16, "1", "2")
	c.limitDebugQOS(core.Limits{PerJob: core.Bounds{CPUs: bound(4)}, PerUser: core.Bounds{CPUs: bound(6)}})
	first, second := c.submit(2, wholeCores, debugQOS), c.submit(2, wholeCores, debugQOS)
	large := c.submit(3, wholeCores, debugQOS)
	if one, two := c.cycle(), c.cycle(); one.Refused+two.Refused != 0 || !slices.Equal(c.cpusOf(first), []uint32{4}) {
		t.Fatalf("the first job holds %v after %+v and %+v", c.cpusOf(first), one, two)
	}
	c.waitsFor(second, "QOSMaxCpuPerUserLimit", "limit of 6 CPUs")
	c.waitsFor(large, "QOSMaxCpuPerJobLimit", "at most 4 CPUs per job, not 6")
	c.registerShape("plain", 4, "1", "1")
	if c.cycle(); !slices.Equal(c.nodesOf(second), []string{"plain"}) {
		t.Errorf("the second job is on %v, want the node where it is within the limit", c.nodesOf(second))
	}
}

func TestLayoutSelectsNodes(t *testing.T) {
	c := newCluster(t)
	c.registerShape("n1", 8, "1", "1")
	c.registerShape("n2", 8, "2", "1")
	c.registerShape("n3", 8, "1", "4")
	sockets, threads := c.submit(2, layout(core.CPULayout{Sockets: 2})), c.submit(3, layout(core.CPULayout{ThreadsPerCore: 2}))
	impossible := c.submit(1, layout(core.CPULayout{Sockets: 4}))
	if c.cycle(); !slices.Equal(c.nodesOf(sockets), []string{"n2"}) || !slices.Equal(c.cpusOf(threads), []uint32{8}) {
		t.Errorf("got %v and %v", c.job(sockets).Placements, c.job(threads).Placements)
	}
	c.waitsFor(impossible, core.ReasonBadConstraints, "with at least 4 sockets")
}
