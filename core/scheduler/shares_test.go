package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/test/testenv"
)

// sharingPolicy is package backfill with the input "shares".
func sharingPolicy(o backfill.Options) *reader {
	return &reader{inputs: []string{abi.InputShares}, policy: newPolicy("sharing@1.0.0", func(p *abi.Picture) (*abi.Plan, error) {
		return sdk.Run(func(c *sdk.Cycle) { backfill.Schedule(c, o) }, p), nil
	})}
}

func (c *cluster) sharing(o backfill.Options) *scheduler.Scheduler {
	policy := sharingPolicy(o)
	return c.scheduler(scheduler.Config{}, policy, policy)
}

// runCycles runs cycles until one changes nothing. No plan may be invalid or refused.
func (c *cluster) runCycles(s *scheduler.Scheduler) {
	c.t.Helper()
	for range 100 {
		out, err := s.Cycle(c.t.Context())
		if err != nil || out.Fault != nil || out.Refused > 0 {
			c.t.Fatalf("cycle: %v, fault %+v, %d refused: %q", err, out.Fault, out.Refused, c.refusals)
		}
		if out.Started+out.Preempted == 0 {
			return
		}
	}
	c.t.Fatal("the cycles do not end")
}

// tasks is --ntasks, with --nodes unless that is 0.
func tasks(count, nodes uint32) func(*core.JobSpec) {
	return func(s *core.JobSpec) {
		if s.Tasks, s.Nodes = count, max(nodes, 1); nodes == 0 {
			s.MaxNodes = max(count, s.On().GresPerJob.Count("gpu"))
		}
	}
}

func lasts(limit time.Duration) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.TimeLimit = limit }
}

// occupy starts a job with these resources on a node.
func (c *cluster) occupy(node string, cpus uint32, edits ...func(*core.JobSpec)) core.JobID {
	c.t.Helper()
	id := c.submit(cpus, edits...)
	c.must(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: id, Nodes: []string{node}}}}})
	c.wants(id, core.JobRunning)
	return id
}

func (c *cluster) sharesOf(id core.JobID) (text string) {
	for _, p := range c.job(id).Placements {
		text += fmt.Sprintf(" %s=%d", p.Node, p.CPUs)
		if gpus := p.Gres.Count("gpu"); gpus > 0 {
			text += fmt.Sprintf("+%dgpu", gpus)
		}
	}
	return text
}

func TestJobsStartWhereverTheyFit(t *testing.T) {
	type edits = []func(*core.JobSpec)
	gpus := func(n int) func(*core.JobSpec) {
		return terms(core.Terms{GresPerJob: core.Gres(fmt.Sprint("gpu:", n))})
	}
	for _, tc := range []struct {
		name       string
		cpus, gpus []uint32 // of each node
		request    edits
		want       string
	}{
		{"evenly on the fewest nodes", []uint32{8, 8, 8}, nil, edits{tasks(12, 0)}, " n1=6 n2=6"},
		{"a remainder", []uint32{16, 16}, nil, edits{tasks(17, 0)}, " n1=9 n2=8"},
		{"unequal nodes", []uint32{8, 4}, nil, edits{tasks(12, 0)}, " n1=8 n2=4"},
		{"a fixed node count", []uint32{2, 2, 16}, nil, edits{tasks(10, 2)}, " n1=2 n3=8"},
		{"too few nodes allowed", []uint32{4, 4, 4}, nil, edits{tasks(10, 2)}, ""},
		{"whole nodes", []uint32{8, 4}, nil, edits{tasks(11, 0), func(s *core.JobSpec) { s.Exclusive = true }}, " n1=8 n2=4"},
		{"a node list", []uint32{8, 8, 4}, nil, edits{terms(core.Terms{NodeList: "n[2-3]"}), tasks(12, 2)}, " n2=8 n3=4"},
		{"tasks per node", []uint32{7, 3, 3}, nil, edits{terms(core.Terms{TasksPerNode: 4}), tasks(8, 2)}, ""},
		{"a remainder of GPUs", []uint32{4, 4}, []uint32{4, 4}, edits{gpus(5), tasks(1, 0)}, " n1=1+3gpu n2=1+2gpu"},
		{"unequal GPUs", []uint32{4, 4}, []uint32{3, 1}, edits{gpus(4), tasks(2, 2)}, " n1=1+3gpu n2=1+1gpu"},
		{
			"GPUs per task",
			[]uint32{4, 4},
			[]uint32{1, 3},
			edits{terms(core.Terms{GresPerTask: "gpu:1"}), tasks(4, 0)},
			" n1=1+1gpu n2=3+3gpu",
		},
		{
			"tasks per GPU",
			[]uint32{8, 8},
			[]uint32{1, 3},
			edits{terms(core.Terms{GresPerJob: "gpu:4", TasksPerGPU: 2}), tasks(8, 2)},
			" n1=2+1gpu n2=6+3gpu",
		},
		{"a rule demands even shares", []uint32{8, 4}, nil, edits{terms(core.Terms{EvenShares: true}), tasks(12, 0)}, ""},
	} {
		for _, mode := range []backfill.Mode{backfill.ModeEASY, backfill.ModeConservative, backfill.ModeStrict} {
			c := newCluster(t)
			for i, cpus := range tc.cpus {
				capacity := size(cpus, 0)
				if tc.gpus != nil {
					capacity.Gres = core.Gres(fmt.Sprint("gpu:", tc.gpus[i]))
				}
				c.register(fmt.Sprint("n", i+1), capacity)
			}
			id := c.submit(1, tc.request...)
			view := c.store.View()
			same(t, tc.name+": feasible", view.Rules().Infeasible(*c.job(id).Spec, view.Nodes()) == "", tc.want != "")
			c.runCycles(c.sharing(backfill.Options{Mode: mode}))
			same(t, tc.name, c.sharesOf(id), tc.want)
		}
	}
}

func TestPolicyWithoutTheInputGivesEvenShares(t *testing.T) {
	c := newCluster(t, size(8, 0), size(8, 0), size(4, 0))
	uneven, odd := c.submit(1, tasks(20, 0)), c.submit(1, tasks(9, 0))
	c.cycle()
	c.waitsFor(uneven, core.ReasonBadConstraints, "")
	same(t, "shares", c.sharesOf(odd), " n1=5 n2=4")
}

func TestLimitsCountWhatAJobRequests(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0))
	c.limitDebugQOS(core.Limits{PerUser: core.Bounds{CPUs: bound(5)}})
	id := c.submit(1, tasks(5, 0), debugQOS)
	c.runCycles(c.sharing(backfill.Options{}))
	same(t, "shares", c.sharesOf(id), " n1=3 n2=2")
}

func TestJobScattersOnlyWithinItsNodeLimit(t *testing.T) {
	for _, limits := range []core.Limits{{PerJob: core.Bounds{Nodes: bound(2)}}, {Group: core.Bounds{Nodes: bound(2)}}} {
		c := newCluster(t, size(8, 0), size(8, 0), size(8, 0))
		c.limitDebugQOS(limits)
		first := c.occupy("n1", 6)
		c.occupy("n2", 6)
		c.occupy("n3", 6)
		id, s := c.submit(1, tasks(6, 0), debugQOS), c.sharing(backfill.Options{})
		c.runCycles(s)
		c.wants(id, core.JobPending)
		c.end(first)
		c.runCycles(s)
		same(t, "shares", c.sharesOf(id), " n1=6")
	}
}

func TestPreemptionUsesScatteredCPUs(t *testing.T) {
	c := newCluster(t, size(8, 0), size(4, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "high", Tier: 2}, {Name: "main", Default: true, Preempt: core.PreemptCancel}}
	})
	kept, victim := c.occupy("n1", 2), c.occupy("n2", 3)
	id, s := c.submit(1, tasks(10, 0), inPartition("high")), c.sharing(backfill.Options{})
	c.runCycles(s)
	c.wants(kept, core.JobRunning)
	c.wants(victim, core.JobCompleting)
	c.end(victim)
	c.runCycles(s)
	same(t, "shares", c.sharesOf(id), " n1=6 n2=4")
}

func inPartition(name string) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Partition = name }
}

func TestFirstNodeIsTheFirstOfTheHostList(t *testing.T) {
	c := newCluster(t)
	for name, cpus := range map[string]uint32{"n10": 2, "n9": 3, "n2": 4, "login": 1} {
		c.register(name, size(cpus, 0))
	}
	id := c.submit(1, tasks(10, 0))
	c.runCycles(c.sharing(backfill.Options{}))
	same(t, "shares", c.sharesOf(id), " n2=4 n9=3 n10=2 login=1")
}

func TestJobInASmallPartitionOfALargeClusterStarts(t *testing.T) {
	c := newCluster(t, slices.Repeat([]core.Resources{size(16, 0)}, 40)...)
	c.specify(func(s *core.ClusterSpec) { s.Partitions[0].Nodes = "n[1-2]" })
	id := c.submit(1, tasks(20, 0))
	c.cycle()
	same(t, "shares", c.sharesOf(id), " n1=10 n2=10")
}

func TestReservationKeepsItsSharesThroughAFailover(t *testing.T) {
	c := newCluster(t, size(8, 0), size(4, 0))
	c.occupy("n1", 8)
	id, o := c.submit(1, tasks(11, 0)), backfill.Options{Mode: backfill.ModeConservative}
	c.runCycles(c.sharing(o))
	policy := sharingPolicy(o)
	c.runCycles(c.scheduler(scheduler.Config{}, policy, policy))
	same(t, "the shares that the policy is reminded of", fmt.Sprint(policy.picture.Promises.Shares(0)), "[{7 0} {4 0}]")
	c.waitsFor(id, core.ReasonResources, "11 CPUs")
}

func randomRequest(r *rand.Rand) func(*core.JobSpec) {
	return func(s *core.JobSpec) {
		on := &core.Terms{}
		s.Terms, s.CPUsPerTask, s.TimeLimit = on, 1+r.Uint32N(2), time.Duration(1+r.IntN(5))*time.Minute
		switch r.IntN(6) {
		case 0:
			on.GresPerJob, on.CPUsPerGPU = core.Gres(fmt.Sprint("gpu:", 3+r.IntN(4))), r.Uint32N(3)
		case 1:
			on.GresPerTask, on.MemPerGPU = "gpu:1", 100*r.Uint64N(3)
		case 2:
			s.MemPerCPU, on.CPUsPerNode = 100, r.Uint32N(3)
		case 3:
			s.MemoryMiB, s.Exclusive = 200, r.IntN(3) == 0
		case 4:
			on.Licenses = core.Gres(fmt.Sprint("lic:", 1+r.IntN(3)))
		}
		tasks(3+r.Uint32N(10), []uint32{0, 0, 2, 3}[r.IntN(4)])(s)
		s.Partition = []string{"main", "main", "side", "high"}[r.IntN(4)]
	}
}

// checkAllocation compares a running job's totals with its request.
func checkAllocation(t *testing.T, job *core.Job) {
	t.Helper()
	spec, on, nodes := job.Spec, job.Spec.On(), uint32(len(job.Placements))
	var held core.Resources
	for _, p := range job.Placements {
		held = held.Plus(p.Resources)
	}
	if spec.Exclusive {
		return
	}
	count := max(spec.Tasks, nodes)
	same(t, "GPUs", held.Gres.Count("gpu"), on.GresPerJob.Count("gpu")+count*on.GresPerTask.Count("gpu"))
	if on.CPUsPerGPU == 0 && on.CPUsPerNode <= spec.CPUsPerTask {
		same(t, "CPUs", held.CPUs, count*spec.CPUsPerTask)
	}
	same(t, "memory", held.MemoryMiB,
		uint64(nodes)*spec.MemoryMiB+uint64(held.CPUs)*spec.MemPerCPU+uint64(held.Gres.Count("gpu"))*on.MemPerGPU)
}

// On random clusters, every job that the nodes could hold starts, although small jobs keep arriving, and holds what it
// requested.
func TestEveryFeasibleJobStartsAndHoldsItsRequest(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(60) {
		r, c := rand.New(rand.NewPCG(seed, 36)), newCluster(t)
		for i := range 3 + r.IntN(3) {
			capacity := size(2+r.Uint32N(10), 400+200*r.Uint64N(5))
			capacity.Gres = []core.Gres{"", "gpu:1", "gpu:2", "gpu:4"}[r.IntN(4)]
			c.register(fmt.Sprint("n", i+1), capacity)
		}
		c.specify(func(s *core.ClusterSpec) {
			s.Licenses = "lic:3"
			s.Partitions = []core.Partition{
				{Name: "high", Tier: 2},
				{Name: "main", Default: true, Preempt: []string{core.PreemptRequeue, core.PreemptSuspend}[seed/3%2]},
				{Name: "side", Nodes: "n[2-3]"},
			}
		})
		s, feasible := c.sharing(backfill.Options{Mode: backfill.Mode(seed % 3)}), []core.JobID{}
		unfinished := func(id core.JobID) bool { return !c.job(id).State.Terminal() }
		for minute := 0; minute < 12 || slices.ContainsFunc(feasible, unfinished); minute++ {
			if minute == 200 || t.Failed() {
				job := c.job(feasible[max(0, slices.IndexFunc(feasible, unfinished))])
				t.Fatalf("seed %d, minute %d: job %d is %v (%s: %s)", seed, minute, job.ID, job.State, job.Reason, job.Message)
			}
			if view := c.store.View(); minute < 12 {
				if id := c.submit(1, randomRequest(r)); view.Rules().Infeasible(*c.job(id).Spec, view.Nodes()) == "" {
					feasible = append(feasible, id)
				}
			}
			c.submit(1, lasts(3*time.Minute), terms(core.Terms{Licenses: []core.Gres{"", "lic:1"}[minute%2]}))
			c.runCycles(s)
			c.pass(time.Minute - time.Millisecond)
			for job := range c.store.View().Allocated() {
				if checkAllocation(t, job); job.State == core.JobCompleting || job.Ran(c.clock()) >= job.Spec.TimeLimit {
					c.end(job.ID)
				}
			}
		}
	}
}

func TestUnequalSharesKeepAJobWithinItsNodeLimit(t *testing.T) {
	c := newCluster(t, size(4, 8000), size(8, 8000), size(4, 8000))
	c.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "two", Limits: core.Limits{PerJob: core.Bounds{Nodes: new(uint32(2))}}}}
	})
	id := c.submit(1, tasks(12, 0), func(s *core.JobSpec) { s.QOS = "two" })
	c.runCycles(c.sharing(backfill.Options{}))
	c.wants(id, core.JobRunning)
}

func TestExclusiveJobPreemptsBesideAnIdleNodeThatIsTooSmall(t *testing.T) {
	c := newCluster(t, size(8, 8000), size(4, 8000))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptCancel}, {Name: "urgent", Tier: 1}}
	})
	low := c.occupy("n1", 8)
	c.submit(1, tasks(8, 0), inPartition("urgent"), func(s *core.JobSpec) { s.Exclusive = true })
	c.runCycles(c.sharing(backfill.Options{}))
	c.wants(low, core.JobCompleting)
}

func TestUnequalSharesOnOneAlternativeOfAConstraint(t *testing.T) {
	c := newCluster(t, size(8, 1000), size(4, 1000), size(8, 1000))
	c.feature("n[1-2]", "new")
	c.feature("n3", "old")
	id := c.submit(1, tasks(10, 0), func(s *core.JobSpec) { s.Terms = &core.Terms{Constraint: "[old|new]"} })
	c.runCycles(c.sharing(backfill.Options{}))
	c.onNodes(id, "n1", "n2")
}

func TestUnequalSharesAtALimitOnNodes(t *testing.T) {
	c := newCluster(t, size(4, 1000), size(4, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "normal", Limits: core.Limits{Group: core.Bounds{Nodes: new(uint32(2))}}}}
	})
	normal := func(s *core.JobSpec) { s.QOS = "normal" }
	c.occupy("n1", 2, normal)
	id := c.submit(2, tasks(3, 0), normal)
	c.runCycles(c.sharing(backfill.Options{}))
	c.wants(id, core.JobRunning)
}

func TestUnequalSharesAtALimitOnNodesAddTheNodeWithMostRoom(t *testing.T) {
	c := newCluster(t, size(4, 1000), size(8, 1000), size(4, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "normal", Limits: core.Limits{Group: core.Bounds{Nodes: new(uint32(2))}}}}
	})
	normal := func(s *core.JobSpec) { s.QOS = "normal" }
	c.occupy("n1", 2, func(s *core.JobSpec) { s.TimeLimit = time.Hour })
	c.occupy("n2", 2, normal)
	id := c.submit(1, tasks(9, 0), normal)
	c.runCycles(c.sharing(backfill.Options{}))
	c.onNodes(id, "n2", "n3")
}

func TestScatteredReservationSparesTheLastNodes(t *testing.T) {
	c := newCluster(t)
	for _, node := range []string{"a", "b", "c"} {
		c.register(node, size(8, 1000))
		c.occupy(node, 3, lasts(9*time.Hour))
	}
	c.occupy("a", 5, lasts(time.Hour))
	wide, long := c.submit(1, tasks(11, 0), lasts(time.Hour)), c.submit(4, lasts(9*time.Hour))
	c.runCycles(c.sharing(backfill.Options{}))
	c.wants(wide, core.JobPending)
	c.onNodes(long, "c")
}
