package scheduler_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/parts/topology"
)

// inBlocks has the base blocks n[1,3], n[2,4] and n[5-6], of nodes with two CPUs, and a scheduler with the topology policy.
func inBlocks(t *testing.T) (*cluster, *scheduler.Scheduler) {
	c := newCluster(t, slices.Repeat([]core.Resources{size(2, 0)}, 6)...)
	c.specify(func(s *core.ClusterSpec) {
		s.Topologies = []core.Topology{{Name: "nvlink", Blocks: []core.Block{
			{Name: "b1", Nodes: "n[1,3]"}, {Name: "b2", Nodes: "n[2,4]"}, {Name: "b3", Nodes: "n[5-6]"},
		}}}
	})
	return c, c.scheduler(scheduler.Config{}, nativePolicy(parts.Policy(sdk.Info{}, topology.Part())), newPolicy("fallback@1.0.0", firstFit))
}

// shaped asks for nodes, a time limit and terms.
func shaped(nodes uint32, limit time.Duration, terms core.Terms) func(*core.JobSpec) {
	return func(s *core.JobSpec) {
		s.Nodes, s.Tasks, s.TimeLimit, s.Terms = nodes, nodes, limit, new(terms)
		s.CPUsPerTask = min(s.CPUsPerTask, 2)
	}
}

func TestRanksFollowTheTopologyWhereItAsksForThat(t *testing.T) {
	for ranks, want := range map[bool][]string{false: {"n1", "n2", "n3", "n4"}, true: {"n1", "n3", "n2", "n4"}} {
		c, s := inBlocks(t)
		c.specify(func(s *core.ClusterSpec) {
			s.Topologies = slices.Clone(s.Topologies)
			s.Topologies[0].RankNodes = ranks
		})
		id := c.submit(1, shaped(4, time.Hour, core.Terms{}))
		if c.cycles(s, 1); !slices.Equal(c.nodesOf(id), want) {
			t.Errorf("with rank_nodes %t, the job is on %v", ranks, c.nodesOf(id))
		}
	}
}

func TestThePolicyFollowsANodeThatMovesAndAPartitionsTopology(t *testing.T) {
	c, s := inBlocks(t)
	c.specify(func(s *core.ClusterSpec) {
		other := core.Topology{Name: "fabric", Switches: []core.Switch{{Name: "s1", Nodes: "n[4-5]"}, {Name: "s2", Nodes: "n6"}}}
		s.Topologies = []core.Topology{s.Topologies[0], other}
		s.Partitions = append(s.Partitions, core.Partition{Name: "other", Topology: "fabric"})
	})
	elsewhere := c.submit(2, shaped(2, time.Hour, core.Terms{}), func(s *core.JobSpec) { s.Partition = "other" })
	c.cycles(s, 1)
	c.onNodes(elsewhere, "n4", "n5")
	three := c.submit(2, shaped(3, time.Hour, core.Terms{Hints: core.Hints{"segment=3"}}))
	c.cycles(s, 2)
	c.wants(three, core.JobPending)
	c.must(core.UpdateNodes{Names: []string{"n6"}, Topologies: []string{"nvlink:b1"}})
	c.cycles(s, 1)
	c.onNodes(three, "n1", "n3", "n6")
}

func TestExclusiveTopologyClosesABlockUntilItsJobEnds(t *testing.T) {
	c, s := inBlocks(t)
	owner := c.submit(1, shaped(1, time.Hour, core.Terms{ExclusiveTopology: true, NodeList: "n1"}))
	beside, same := c.submit(1, shaped(1, time.Hour, core.Terms{NodeList: "n3"})), c.submit(1, shaped(1, time.Hour, core.Terms{NodeList: "n1"}))
	c.cycles(s, 3)
	if blocked := c.job(owner).PlacedBy().Blocked; blocked != "n[1,3]" || !slices.Equal(c.cpusOf(owner), []uint32{1}) {
		t.Errorf("the job holds %v CPUs and blocks %q", c.cpusOf(owner), blocked)
	}
	c.wants(beside, core.JobPending)
	c.wants(same, core.JobPending)
	if expected := s.Expected(); len(expected) == 0 || !expected[0].At.Equal(start.Add(time.Hour)) {
		t.Errorf("the policy does not know when the block opens: %+v", expected)
	}
	c.end(owner)
	c.cycles(s, 1)
	c.onNodes(beside, "n3")
	c.onNodes(same, "n1")
}

func TestExclusiveTopologyWaitsForTheFirstIdleBlockAndIsNotStarved(t *testing.T) {
	c, s := inBlocks(t)
	var running []core.JobID
	for i, node := range []string{"n1", "n2", "n5"} {
		running = append(running, c.submit(1, shaped(1, time.Duration(3-i)*time.Hour, core.Terms{NodeList: node})))
	}
	c.cycles(s, 1)
	owner := c.submit(1, shaped(1, time.Hour, core.Terms{ExclusiveTopology: true}))
	long, short := c.submit(1, shaped(1, 2*time.Hour, core.Terms{NodeList: "n6"})), c.submit(1, shaped(1, time.Minute, core.Terms{NodeList: "n6"}))
	other := c.submit(1, shaped(1, 9*time.Hour, core.Terms{NodeList: "n3"}))
	c.cycles(s, 3)
	c.waitsFor(owner, core.ReasonResources, "--exclusive=topo")
	c.wants(long, core.JobPending)
	c.wants(other, core.JobRunning)
	c.end(short)
	c.end(running[2])
	if c.cycles(s, 2); c.job(owner).PlacedBy().Blocked != "n[5-6]" {
		t.Errorf("the job is %s on %v", c.job(owner).State, c.nodesOf(owner))
	}
}

func TestExclusiveTopologyDelaysNoReservation(t *testing.T) {
	c, s := inBlocks(t)
	c.submit(2, shaped(1, time.Hour, core.Terms{NodeList: "n2"}))
	c.cycles(s, 1)
	c.submit(2, shaped(2, time.Hour, core.Terms{NodeList: "n[2-3]"}))
	long := c.submit(1, shaped(1, 2*time.Hour, core.Terms{ExclusiveTopology: true, NodeList: "n1"}))
	c.cycles(s, 2)
	c.wants(long, core.JobPending)
	short := c.submit(1, shaped(1, time.Minute, core.Terms{ExclusiveTopology: true, NodeList: "n1"}))
	c.cycles(s, 2)
	c.wants(short, core.JobRunning)
}

func TestNoJobSharesTheBlocksOfAnExclusiveOne(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		c, s := inBlocks(t)
		c.specify(func(s *core.ClusterSpec) {
			s.Partitions = append(s.Partitions, core.Partition{Name: "own", Jobs: core.JobRules{ExclusiveTopology: new(true)}})
		})
		for range 20 {
			terms := core.Terms{ExclusiveTopology: random.IntN(4) == 0, ExclusiveUser: random.IntN(8) == 0}
			shape := shaped(1+random.Uint32N(3), time.Duration(1+random.IntN(5))*time.Hour, terms)
			switch random.IntN(8) {
			case 0:
				c.submit(1, shape, func(s *core.JobSpec) { s.Partition = "own" })
			case 1:
				c.submitHet(shape, shaped(1, time.Hour, core.Terms{}))
			default:
				c.submit(1+random.Uint32N(2), shape)
			}
		}
		for c.store.View().Counts().Of(core.JobPending) > 0 {
			c.cycles(s, 2)
			running := slices.Collect(c.store.View().Allocated())
			if len(running) == 0 || len(c.refusals) > 0 {
				t.Fatalf("seed %d: %d jobs run while others wait; refusals: %v\n%s", seed, len(running), c.refusals, c.describe())
			}
			for _, job := range running {
				blocked, _ := core.ExpandHosts(job.PlacedBy().Blocked)
				if wants := job.Spec.On().ExclusiveTopology || job.Spec.Partition == "own"; wants != (blocked != nil) {
					t.Fatalf("seed %d: job %d blocks %v", seed, job.ID, blocked)
				}
				for _, other := range running {
					inside := slices.ContainsFunc(other.NodeNames(), func(node string) bool { return slices.Contains(blocked, node) })
					if inside && other.WholeID() != job.WholeID() && other != job {
						t.Fatalf("seed %d: job %d runs in the blocks of job %d", seed, other.ID, job.ID)
					}
				}
			}
			ending := running[random.IntN(len(running))].WholeID()
			for _, job := range slices.Backward(running) {
				if job.WholeID() == ending {
					c.end(job.ID)
				}
			}
		}
	}
}
