package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
)

// componentPolicy declares abi.InputComponents.
type componentPolicy struct{ *policy }

func (componentPolicy) Inputs() []string { return []string{abi.InputShares, abi.InputComponents} }

func newComponentPolicy(name string, mode backfill.Mode) componentPolicy {
	return componentPolicy{newPolicy(name, func(p *abi.Picture) (*abi.Plan, error) {
		return sdk.Run(func(c *sdk.Cycle) { backfill.Schedule(c, backfill.Options{Mode: mode}) }, p), nil
	})}
}

// componentPolicies are the ways in which a heterogeneous job gets scheduled. The partition "p1" may have its own policy.
var componentPolicies = map[string]func() *seat{
	"easy":         func() *seat { return newSeat(newComponentPolicy("new@1", backfill.ModeEASY)) },
	"conservative": func() *seat { return newSeat(newComponentPolicy("new@1", backfill.ModeConservative)) },
	"strict":       func() *seat { return newSeat(newComponentPolicy("new@1", backfill.ModeStrict)) },
	"older policy": func() *seat { return newSeat(newPolicy("old@1", easy)) },
	"two policies": func() *seat {
		policies := newSeat(newComponentPolicy("new@1", backfill.ModeEASY))
		policies.own = map[string]scheduler.Policy{"p1": newComponentPolicy("other@1", backfill.ModeEASY)}
		return policies
	},
}

// withComponentPolicies runs a test for each of them. begin returns the scheduler of a new leader.
func withComponentPolicies(t *testing.T, test func(t *testing.T, begin func(*cluster, scheduler.Config) *scheduler.Scheduler)) {
	for name, policies := range componentPolicies {
		t.Run(name, func(t *testing.T) {
			test(t, func(c *cluster, config scheduler.Config) *scheduler.Scheduler {
				fallback := newComponentPolicy("fallback@1", backfill.ModeEASY)
				return scheduler.New(config, c.store.View, c, policies(), fallback, c.clock, hclog.NewNullLogger())
			})
		})
	}
}

func newHetCluster(t *testing.T, nodes int, change func(*core.ClusterSpec)) *cluster {
	c := newCluster(t, slices.Repeat([]core.Resources{size(4, 1000)}, nodes)...)
	c.store.Reach(wire.FeatureLevel)
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true}, {Name: "p1"}}
		change(s)
	})
	return c
}

// submitHet queues a job with one component for each edit. By default a component takes a whole node for an hour.
func (c *cluster) submitHet(edits ...func(*core.JobSpec)) core.JobID {
	c.t.Helper()
	jobs := make([]core.Submission, len(edits))
	for i, edit := range edits {
		jobs[i].Spec = core.JobSpec{Name: "het", User: "ada", Partition: "main", Nodes: 1, Tasks: 1, CPUsPerTask: 4, TimeLimit: time.Hour}
		jobs[i].Payload.Argv = []string{"true"}
		edit(&jobs[i].Spec)
	}
	core.JoinComponents(jobs)
	return c.must(core.SubmitJobs{RequestKey: fmt.Sprint("key-", c.store.View().NextJob()), Jobs: jobs}).(core.Submitted).Jobs[0]
}

func (c *cluster) wantsAll(leader core.JobID, state core.JobState) {
	c.t.Helper()
	for id := range c.job(leader).Components() {
		c.wants(id, state)
	}
}

func TestComponentsWaitForEachOtherAndBlockNothingMeanwhile(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin func(*cluster, scheduler.Config) *scheduler.Scheduler) {
		c := newHetCluster(t, 2, func(*core.ClusterSpec) {})
		s := begin(c, scheduler.Config{})
		leader := c.submitHet(onNodes(1), func(s *core.JobSpec) { s.Partition, s.Hold = "p1", true })
		wide := c.submit(4, onNodes(2))
		c.runCycles(s)
		c.waitsFor(leader, core.ReasonResources, "component 1+1")
		c.wants(wide, core.JobRunning)

		c.must(core.ReleaseJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: leader}}}, By: "root"})
		c.runCycles(s)
		if got := s.Expected(); len(got) != 2 || !got[0].At.Equal(start.Add(time.Hour)) || !got[1].At.Equal(got[0].At) {
			t.Errorf("the reservations are %+v", got)
		}
		c.end(wide)
		c.runCycles(begin(c, scheduler.Config{}))
		c.wantsAll(leader, core.JobRunning)
	})
}

func TestComponentsCountTogetherAgainstALimit(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin func(*cluster, scheduler.Config) *scheduler.Scheduler) {
		c := newHetCluster(t, 3, func(s *core.ClusterSpec) {
			s.QOS = []core.QOS{{Name: "small", Limits: core.Limits{Group: core.Bounds{CPUs: bound(8)}}}}
			for i := range s.Partitions {
				s.Partitions[i].QOS = "small"
			}
		})
		s, first := begin(c, scheduler.Config{}), c.submit(1)
		c.runCycles(s)
		leader := c.submitHet(onNodes(1), inPartition("p1"))
		c.runCycles(s)
		c.wantsAll(leader, core.JobPending)
		c.waitsFor(leader+1, "QOSGrpCpuLimit", "")
		c.end(first)
		c.runCycles(s)
		c.wantsAll(leader, core.JobRunning)
	})
}

func TestHeterogeneousJobPreempts(t *testing.T) {
	for _, mode := range []string{core.PreemptRequeue, core.PreemptSuspend} {
		withComponentPolicies(t, func(t *testing.T, begin func(*cluster, scheduler.Config) *scheduler.Scheduler) {
			c := newHetCluster(t, 4, func(s *core.ClusterSpec) {
				s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: mode}, {Name: "p1", Tier: 1}, {Name: "p2", Tier: 1}}
			})
			s, victim, other := begin(c, scheduler.Config{}), c.submitHet(onNodes(1), onNodes(1)), c.submit(4)
			c.runCycles(s)
			leader := c.submitHet(inPartition("p1"), func(s *core.JobSpec) { s.Partition, s.Nodes, s.Tasks = "p2", 3, 3 })
			if n := c.runUntilQuiet(s, rand.New(rand.NewPCG(0, 0))); n != 3 {
				t.Errorf("%d jobs were preempted, want each of three once", n)
			}
			c.wantsAll(leader, core.JobRunning)
			c.end(leader)
			c.runUntilQuiet(s, rand.New(rand.NewPCG(0, 0)))
			c.wantsAll(victim, core.JobRunning)
			c.wants(other, core.JobRunning)
		})
	}
}

func TestPolicyThatPutsComponentsOnOneNodeIsOverruled(t *testing.T) {
	c := newHetCluster(t, 2, func(*core.ClusterSpec) {})
	leader, wrong := c.submitHet(cpusPerTask(1), cpusPerTask(1)), componentPolicy{newPolicy("one-node@1", firstFit)}
	s := c.scheduler(scheduler.Config{}, wrong, newComponentPolicy("fallback@1", backfill.ModeEASY))
	if _, err := s.Cycle(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.wantsAll(leader, core.JobRunning)
	if len(wrong.strikes) == 0 {
		t.Error("the plan with both components on one node was accepted")
	}
}

func cpusPerTask(n uint32) func(*core.JobSpec) { return func(s *core.JobSpec) { s.CPUsPerTask = n } }

// A stream of small jobs could take every node that becomes free. Only the jobs that were queued before a large
// heterogeneous one may delay it, also if the policy sees only a part of the queue, and across changes of leader.
func TestLargeHeterogeneousJobDoesNotStarve(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin func(*cluster, scheduler.Config) *scheduler.Scheduler) {
		for seed := range uint64(8) {
			random, config := rand.New(rand.NewPCG(seed, 0)), scheduler.Config{MaxJobs: int(seed % 2 * 8)}
			c, ends := newHetCluster(t, 4, func(*core.ClusterSpec) {}), map[core.JobID]time.Time{}
			s, leader := begin(c, config), core.JobID(0)
			for step := 0; leader == 0 || c.job(leader).State == core.JobPending; step++ {
				for c.store.View().Counts().Of(core.JobPending) < 12 {
					c.submit(1+random.Uint32N(3), lasts(time.Duration(10+random.IntN(50))*time.Minute))
				}
				if step == 5 {
					leader = c.submitHet(inPartition("p1"), onNodes(3))
				}
				if step%7 == 6 {
					s = begin(c, config)
				}
				c.runCycles(s)
				c.endNext(random, ends, leader)
				if leader != 0 && c.now.Sub(c.job(leader).SubmittedAt) > 5*time.Hour {
					t.Fatalf("seed %d: it still waits: %s", seed, c.job(leader).Message)
				}
			}
			c.wantsAll(leader, core.JobRunning)
		}
	})
}

// endNext ends the next ordinary job, at a random time within its limit.
func (c *cluster) endNext(random *rand.Rand, ends map[core.JobID]time.Time, except core.JobID) {
	var next core.JobID
	for job := range c.store.View().Allocated() {
		if ends[job.ID].IsZero() {
			ends[job.ID] = c.now.Add(time.Second + time.Duration(random.Int64N(int64(job.Spec.TimeLimit-time.Second))))
		}
		if job.WholeID() != except && (next == 0 || ends[job.ID].Before(ends[next])) {
			next = job.ID
		}
	}
	if next != 0 {
		c.now = ends[next]
		c.end(next)
	}
}

func TestPreemptionWithHeterogeneousJobsSettles(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin func(*cluster, scheduler.Config) *scheduler.Scheduler) {
		for seed := range uint64(40) {
			t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 1))
				c := newHetCluster(t, 3, func(s *core.ClusterSpec) { contested(random, s) })
				s := begin(c, scheduler.Config{})
				part := func(s *core.JobSpec) {
					contestant(random, 1)(s)
					s.Array = nil
				}
				unlicensed := func(s *core.JobSpec) { // the sum could exceed the cluster's
					part(s)
					terms := *s.On()
					terms.Licenses, s.Terms = "", &terms
				}
				for range 6 {
					if random.IntN(2) == 0 {
						c.submitHet(part, unlicensed)
					} else {
						c.submit(1, contestant(random, 3))
					}
					c.runUntilQuiet(s, random)
					for job := range c.store.View().Jobs() {
						if leader := job.HetLeader(); leader != 0 && c.job(leader).State != job.State {
							t.Fatalf("%s is %v, and its leader %v", job.DisplayID(), job.State, c.job(leader).State)
						}
					}
				}
			})
		}
	})
}
