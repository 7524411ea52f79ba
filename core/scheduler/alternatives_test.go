package scheduler_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/test/testenv"
)

// listPolicy declares abi.InputAlternatives.
type listPolicy struct{ componentPolicy }

func (listPolicy) Inputs() []string { return []string{abi.InputShares, abi.InputAlternatives} }

func (c *cluster) listScheduler(mode backfill.Mode, config scheduler.Config) *scheduler.Scheduler {
	never := newPolicy("fallback@1", func(p *abi.Picture) (*abi.Plan, error) {
		c.t.Error("the fallback was called")
		return silent(p)
	})
	return c.scheduler(config, listPolicy{newComponentPolicy("lists@1", mode)}, never)
}

// inBothOrders runs a test for each order of two partitions, and each mode of backfill.
func inBothOrders(t *testing.T, a, b string, test func(t *testing.T, list func(*core.JobSpec), mode backfill.Mode)) {
	for _, list := range []string{a + "," + b, b + "," + a} {
		for _, mode := range []backfill.Mode{backfill.ModeEASY, backfill.ModeConservative, backfill.ModeStrict} {
			t.Run(fmt.Sprint(list, " ", mode), func(t *testing.T) {
				test(t, func(s *core.JobSpec) {
					s.Partition, _, _ = strings.Cut(list, ",")
					s.Terms = &core.Terms{Partitions: list}
				}, mode)
			})
		}
	}
}

func inOnly(partition string) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Partition = partition }
}

func (c *cluster) runsIn(id core.JobID, partition string) {
	c.t.Helper()
	if got := c.job(id); got.State != core.JobRunning || got.Spec.Partition != partition {
		c.t.Errorf("job %d is %s (%s) in partition %s, want running in %s", id, got.State, got.Reason, got.Spec.Partition, partition)
	}
}

func (c *cluster) partitions(all ...core.Partition) {
	all[0].Default = true
	c.specify(func(s *core.ClusterSpec) { s.Partitions = all })
}

func TestListJobGetsTheTimeLimitOfThePartitionWhereItStarts(t *testing.T) {
	limits := map[string]time.Duration{"long": 2 * time.Hour, "short": 90 * time.Minute}
	inBothOrders(t, "long", "short", func(t *testing.T, list func(*core.JobSpec), mode backfill.Mode) {
		for full, free := range map[string]string{"long": "short", "short": "long"} {
			for _, shortest := range []time.Duration{0, time.Minute} {
				c := newCluster(t, size(4, 0), size(4, 0))
				c.partitions(core.Partition{Name: "long", Nodes: "n1", MaxTime: core.Duration(limits["long"])},
					core.Partition{Name: "short", Nodes: "n2", MaxTime: core.Duration(limits["short"])})
				s := c.listScheduler(mode, scheduler.Config{})
				c.submit(4, inOnly(full))
				c.cycles(s, 1)
				id := c.submit(4, list, func(s *core.JobSpec) { s.TimeLimit, s.Terms.MinTime = core.Unlimited, shortest })
				c.cycles(s, 1)
				if c.runsIn(id, free); c.job(id).Spec.TimeLimit != limits[free] {
					t.Errorf("in %s with --time-min=%v the limit is %v", free, shortest, c.job(id).Spec.TimeLimit)
				}
			}
		}
	})
}

func TestUpdatedTimeLimitHoldsInEveryPartition(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0))
	c.partitions(core.Partition{Name: "a", Nodes: "n1", MaxTime: core.Duration(time.Hour)}, core.Partition{Name: "b", Nodes: "n2"})
	c.drain("n1", "repair")
	id := c.submit(4, inAny("a,b"), func(s *core.JobSpec) { s.TimeLimit = core.Unlimited })
	c.must(core.UpdateJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "root", Changes: core.JobChanges{TimeLimit: new(time.Minute)}})
	c.cycles(c.listScheduler(backfill.ModeEASY, scheduler.Config{}), 1)
	if c.runsIn(id, "b"); c.job(id).Spec.TimeLimit != time.Minute {
		t.Errorf("the limit is %v", c.job(id).Spec.TimeLimit)
	}
}

func TestListJobHasTheTierOfEachPartition(t *testing.T) {
	inBothOrders(t, "main", "top", func(t *testing.T, list func(*core.JobSpec), mode backfill.Mode) {
		for name, begin := range map[string]func(*cluster) *scheduler.Scheduler{
			"declared":     func(c *cluster) *scheduler.Scheduler { return c.listScheduler(mode, scheduler.Config{}) },
			"older policy": func(c *cluster) *scheduler.Scheduler { return c.gated(0) },
		} {
			c := newCluster(t, size(4, 0))
			c.partitions(core.Partition{Name: "main", Tier: 1}, core.Partition{Name: "top", Tier: 2})
			s, first := begin(c), c.submit(4, list)
			c.cycles(s, 1)
			c.runsIn(first, "top")
			earlier, later := c.submit(4, inOnly("main")), c.submit(4, list)
			c.cycles(s, 1)
			c.end(first)
			c.cycles(s, 1)
			if c.runsIn(later, "top"); c.job(earlier).State != core.JobPending {
				t.Errorf("%s: the job of the lower tier is %s", name, c.job(earlier).State)
			}
		}
	})
}

func TestListJobKeepsItsTurnInTheLowerTier(t *testing.T) {
	inBothOrders(t, "owner", "shared", func(t *testing.T, list func(*core.JobSpec), mode backfill.Mode) {
		c := newCluster(t, size(4, 0), size(4, 0), size(4, 0), size(4, 0))
		c.partitions(core.Partition{Name: "shared", Nodes: "n[3-4]", Tier: 1}, core.Partition{Name: "owner", Nodes: "n[1-2]", Tier: 2})
		s := c.listScheduler(mode, scheduler.Config{})
		c.submit(4, inOnly("owner"), onNodes(2))
		blocker := c.submit(4, inOnly("shared"), func(s *core.JobSpec) { s.TimeLimit = time.Minute })
		c.cycles(s, 1)
		wide, small := c.submit(4, list, onNodes(2)), c.submit(4, inOnly("shared"))
		c.cycles(s, 2)
		c.waitsFor(wide, core.ReasonResources, "")
		if c.job(small).State != core.JobPending {
			t.Fatal("a later job took the node that was reserved in the second partition")
		}
		own := slices.DeleteFunc(s.Estimates(), func(e core.ExpectedStart) bool { return e.Job != wide })
		if len(own) != 1 || !slices.Equal(own[0].Nodes, []string{"n3", "n4"}) {
			t.Errorf("its expected starts are %+v", own)
		}
		c.end(blocker)
		c.cycles(s, 1)
		c.runsIn(wide, "shared")
	})
}

func TestListJobPreemptsOnlyWhereItHasTheRight(t *testing.T) {
	inBothOrders(t, "owner", "shared", func(t *testing.T, list func(*core.JobSpec), mode backfill.Mode) {
		c := newCluster(t, size(4, 0), size(4, 0))
		c.partitions(core.Partition{Name: "shared", Tier: 1, Preempt: core.PreemptCancel}, core.Partition{Name: "owner", Nodes: "n2", Tier: 2})
		s := c.listScheduler(mode, scheduler.Config{})
		other, guest := c.submit(4, inOnly("shared")), c.submit(4, inOnly("shared"))
		c.cycles(s, 1)
		c.onNodes(guest, "n2")
		id := c.submit(4, list)
		c.cycles(s, 2)
		if c.job(guest).State != core.JobCompleting || c.job(other).State != core.JobRunning {
			t.Fatalf("the job on the owned node is %s, the other %s", c.job(guest).State, c.job(other).State)
		}
		c.end(guest)
		c.cycles(s, 1)
		c.runsIn(id, "owner")
	})
}

func TestArrayFillsAllItsPartitionsInOneCycle(t *testing.T) {
	inBothOrders(t, "a", "b", func(t *testing.T, list func(*core.JobSpec), mode backfill.Mode) {
		c := newCluster(t, size(4, 0), size(4, 0))
		c.partitions(core.Partition{Name: "a", Nodes: "n1"}, core.Partition{Name: "b", Nodes: "n2"})
		c.submit(1, list, array("1-6"))
		if out, err := c.listScheduler(mode, scheduler.Config{}).Cycle(t.Context()); err != nil || out.Started != 6 || out.Refused != 0 {
			t.Errorf("%d started, %d refused: %v", out.Started, out.Refused, err)
		}
	})
}

func TestGatesJudgeEachPartitionOfAList(t *testing.T) {
	closed := func(partitions ...string) func(*abi.GateRequest, *abi.GateAnswer) {
		return func(r *abi.GateRequest, a *abi.GateAnswer) {
			seen := map[uint64]bool{}
			for _, job := range r.Jobs {
				if seen[job.ID] {
					t.Errorf("one call has job %d twice", job.ID)
				}
				if seen[job.ID] = true; slices.Contains(partitions, job.Partition) {
					a.Defer(job.ID, "closed")
				}
			}
		}
	}
	inBothOrders(t, "a", "b", func(t *testing.T, list func(*core.JobSpec), mode backfill.Mode) {
		for want, gates := range map[string]gateList{
			"a": {newGate("g", closed("b")), newGate("counting", closed(), abi.InputRunning)},
			"b": {newGate("g", closed("a"))},
			"":  {newGate("g", closed("a", "b"))},
		} {
			c := newCluster(t, size(4, 0), size(4, 0))
			c.partitions(core.Partition{Name: "a", Nodes: "n1"}, core.Partition{Name: "b", Nodes: "n2"})
			id := c.submit(1, list)
			if c.cycles(c.listScheduler(mode, scheduler.Config{Gates: gates}), 2); want == "" {
				c.waitsFor(id, core.ReasonPolicy, "g: closed")
			} else {
				c.runsIn(id, want)
			}
		}
	})
}

func TestRemovedPartitionLeavesTheLists(t *testing.T) {
	inBothOrders(t, "a", "b", func(t *testing.T, list func(*core.JobSpec), _ backfill.Mode) {
		c := newCluster(t, size(4, 0))
		kept := core.Partition{Name: "a", MaxTime: core.Duration(time.Hour)}
		c.partitions(kept, core.Partition{Name: "b"})
		id := c.submit(1, list, func(s *core.JobSpec) { s.TimeLimit = core.Unlimited })
		c.partitions(kept)
		if spec := c.job(id).Spec; !slices.Equal(spec.Partitions(), []string{"a"}) || spec.TimeLimit != time.Hour {
			t.Errorf("the job waits in %v with the limit %v", spec.Partitions(), spec.TimeLimit)
		}
	})
}

// The tiers differ, so no tie is left for the order to break.
func TestOrderOfAListChangesNoStart(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(30) {
		run := func(reverse bool) (starts []string) {
			random, c := rand.New(rand.NewPCG(seed, 0)), newCluster(t, size(4, 0), size(4, 0), size(4, 0), size(4, 0))
			c.partitions(core.Partition{Name: "a", Nodes: "n[1-3]", Tier: 1, MaxTime: core.Duration(time.Hour)},
				core.Partition{Name: "b", Nodes: "n[3-4]", Tier: 2, MaxTime: core.Duration(2 * time.Hour)},
				core.Partition{Name: "c", Nodes: "n[1,4]", Tier: 3, MaxTime: core.Duration(3 * time.Hour)})
			s := c.listScheduler(backfill.Mode(seed%3), scheduler.Config{MaxJobs: []int{0, 8}[seed%2]})
			var ids []core.JobID
			for range 40 {
				names := [][]string{{"a", "b"}, {"b", "c"}, {"a", "b", "c"}}[random.IntN(3)]
				if reverse {
					slices.Reverse(names)
				}
				ids = append(ids, c.submit(1+random.Uint32N(4), onNodes(1+random.Uint32N(2)), func(s *core.JobSpec) {
					s.Partition, s.TimeLimit, s.Terms = names[0], core.Unlimited, &core.Terms{Partitions: strings.Join(names, ",")}
				}))
				if id := ids[random.IntN(len(ids))]; c.job(id).State == core.JobRunning {
					starts = append(starts, fmt.Sprint(id, c.job(id).Spec.Partition, c.job(id).Spec.TimeLimit, c.nodesOf(id)))
					c.end(id)
				}
				c.cycles(s, 2)
			}
			return starts
		}
		if forward, backward := run(false), run(true); len(forward) == 0 || !slices.Equal(forward, backward) {
			t.Errorf("seed %d:\n%v\n%v", seed, forward, backward)
		}
	}
}

// checkedPolicy fails a test if plancheck refuses a plan.
type checkedPolicy struct {
	listPolicy
	t *testing.T
}

func (p checkedPolicy) Cycle(ctx context.Context, input *abi.Picture) (*abi.Plan, error) {
	plan, err := p.listPolicy.Cycle(ctx, input)
	if err == nil {
		err = plancheck.Check(input, plan)
	}
	if err != nil {
		p.t.Error(err)
	}
	return plan, err
}

// The SDK's planner, plancheck, the validator and Apply each count a start against all rows of a job.
func TestPlannerAndCheckersAgreeOnLists(t *testing.T) {
	for seed := range uint64(60) {
		random, c := rand.New(rand.NewPCG(seed, 0)), newCluster(t, size(4, 0), size(4, 0), size(4, 0), size(4, 0))
		c.partitions(core.Partition{Name: "a", Nodes: "n[1-3]", Preempt: core.PreemptCancel},
			core.Partition{Name: "b", Nodes: "n[3-4]", Tier: random.Uint32N(2)}, core.Partition{Name: "c", Nodes: "n[1,4]"})
		policy := checkedPolicy{listPolicy{newComponentPolicy("lists@1", backfill.Mode(seed%3))}, t}
		s, elements, started := c.scheduler(scheduler.Config{}, policy, policy), 0, 0
		for range 8 {
			count := 1 + random.IntN(5)
			c.submit(1+random.Uint32N(4), inAny([]string{"a,b", "c,b", "b,c,a"}[random.IntN(3)]), array(fmt.Sprint("1-", count)))
			elements += count
		}
		for range 4 * elements {
			out, err := s.Cycle(t.Context())
			if err != nil || out.Refused > 0 || out.Fault != nil {
				t.Fatalf("seed %d: %+v, %v", seed, out, err)
			}
			started += out.Started
			if running := slices.Collect(c.store.View().Allocated()); len(running) > 0 {
				c.end(running[random.IntN(len(running))].ID)
			}
		}
		if started != elements {
			t.Errorf("seed %d: %d starts of %d elements", seed, started, elements)
		}
	}
}
