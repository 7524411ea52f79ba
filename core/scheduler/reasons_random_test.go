package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/backfill"
)

func onListed(tasks uint32, list string) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Tasks, s.MaxNodes, s.Terms = tasks, tasks, &core.Terms{NodeList: list} }
}

func (c *cluster) sharingScheduler() *scheduler.Scheduler {
	return scheduler.New(scheduler.Config{}, c.store.View, c, newSeat(sharingPolicy(backfill.Options{})), forgetful(), c.clock,
		hclog.NewNullLogger())
}

func TestNodeListLeavesTheNodeCountOpen(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	c := newCluster(t, size(8, 1000), size(4, 1000), size(2, 1000))
	id := c.submit(1, onListed(12, "n3"))
	if c.runUntilQuiet(c.sharingScheduler(), random); len(c.nodesOf(id)) != 3 {
		t.Errorf("on idle nodes: %+v", c.job(id))
	}
	c = newCluster(t, size(4, 1000), size(4, 1000), size(4, 1000))
	c.submit(3, onListed(1, "n1"))
	c.submit(2, onListed(1, "n3"))
	id = c.submit(1, onListed(4, "n3"))
	s := c.sharingScheduler()
	if c.runUntilQuiet(s, random); fmt.Sprint(c.nodesOf(id)) != "[n2 n3]" {
		t.Errorf("beside other jobs: %+v", c.job(id))
	}
}

func unevenRequest(random *rand.Rand, nodes uint32) func(*core.JobSpec) {
	return func(s *core.JobSpec) {
		s.Partition, s.UID = []string{"main", "main", "urgent", "capped"}[random.IntN(4)], random.Uint32N(2)
		s.Tasks, s.CPUsPerTask, s.MemoryMiB = 1+random.Uint32N(10), 1+random.Uint32N(2), 100*random.Uint64N(8)
		s.MaxNodes, s.Exclusive, s.Terms = s.Tasks, random.IntN(8) == 0, &core.Terms{}
		if random.IntN(3) == 0 {
			s.Nodes, s.MaxNodes = min(s.Tasks, 1+random.Uint32N(nodes)), 0
		}
		switch name := fmt.Sprint("n", 1+random.Uint32N(nodes)); random.IntN(7) {
		case 0, 1:
			s.Terms.NodeList = name
		case 2:
			s.Terms.Exclude = name
		case 3:
			s.Terms.ExclusiveUser = !s.Exclusive
		case 4:
			s.Terms.Spread = true
		}
	}
}

// Every pending job has a reason, in the queue and in its explanation. Once the cluster is idle, the jobs that still wait
// are those that submission calls infeasible, and none waits for resources or for other jobs.
func TestPendingJobsAlwaysHaveATrueReason(t *testing.T) {
	for seed := range uint64(150) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			c, nodes := newCluster(t), 2+random.Uint32N(3)
			for i := range nodes {
				c.register(fmt.Sprint("n", i+1), size(2<<random.IntN(3), 1000))
			}
			c.specify(func(s *core.ClusterSpec) {
				s.Jobs.GraceTime = new(core.Duration(90e9 * random.Int64N(2)))
				s.Partitions = []core.Partition{
					{Name: "main", Default: true, Preempt: core.PreemptCancel}, {Name: "urgent", Tier: 1}, {Name: "capped", MaxCPUsPerNode: 3},
				}
			})
			s := c.sharingScheduler()
			check := func() {
				c.runUntilQuiet(s, random)
				if out, err := s.Cycle(t.Context()); err != nil || out.Refused > 0 {
					t.Fatalf("the state refuses the plan: %+v, %v", c.commands[len(c.commands)-1], err)
				}
				for job := range c.store.View().Pending() {
					if job.Reason == core.ReasonNone || s.Explain(job).Reason == core.ReasonNone {
						t.Fatalf("no reason for %+v %+v", job.Spec, job.Spec.On())
					}
				}
			}
			for range 8 {
				c.submit(1, unevenRequest(random, nodes))
				check()
			}
			for busy := true; busy; check() {
				busy = false
				for job := range c.store.View().Allocated() {
					busy = true
					c.end(job.ID)
				}
			}
			view := c.store.View()
			for job := range view.Pending() {
				if job.Reason == core.ReasonResources || job.Reason == core.ReasonPriority || view.Rules().Infeasible(*job.Spec, view.Nodes()) == "" {
					t.Errorf("on an idle cluster, %+v %+v waits for %s: %s", job.Spec, job.Spec.On(), job.Reason, job.Message)
				}
			}
		})
	}
}
