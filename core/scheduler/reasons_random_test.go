package scheduler_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/test/testenv"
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
	testenv.Slow(t)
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

// randomRules gives a cluster limits of QOS and accounts, and reservations of nodes, cores and a license.
func randomRules(random *rand.Rand, s *core.ClusterSpec, now time.Time) {
	bounds := func() (b core.Bounds) {
		switch most := bound(random.Uint32N(12)); random.IntN(9) {
		case 0:
			b.CPUs = most
		case 1:
			b.Nodes = bound(*most / 3)
		case 2:
			b.MemoryMiB = new(200 * uint64(*most))
		case 3:
			b.GPUs = bound(*most / 3)
		case 4:
			b.Minutes = core.Amounts(fmt.Sprint("cpu=", 60**most))
		}
		return b
	}
	s.Licenses = "matlab:2"
	s.QOS = []core.QOS{
		{Name: "normal", Limits: core.Limits{Group: bounds(), PerJob: bounds()}},
		{Name: "narrow", Limits: core.Limits{PerUser: bounds(), Group: core.Bounds{Jobs: bound(random.Uint32N(4))}}},
	}
	s.Accounts = []core.Account{{Name: "lab", DefaultQOS: "normal", Limits: core.Limits{Group: bounds()}}}
	s.Users = []core.User{{Name: "ada", Accounts: []core.Membership{{Account: "lab"}}}}
	s.Jobs.DenyOnLimit = new(false)
	s.Partitions = []core.Partition{
		{Name: "main", Default: true, Nodes: "n[1-2]"}, {Name: "urgent", Tier: 1, QOS: "narrow"}, {Name: "capped", MaxCPUsPerNode: 3},
	}
	start := now.Truncate(time.Second).Add(time.Duration(random.IntN(2)) * 30 * time.Minute)
	r := core.Reservation{Name: "r", Start: start, End: start.Add(48 * time.Hour), Nodes: "n2", Users: []string{"ada"}}
	switch random.IntN(6) {
	case 0:
		r.Parts = []core.ReservedPart{{Nodes: "n2", CPUs: 2}}
	case 1:
		r.Licenses = "matlab:1"
	case 2:
		r.Flex = true
	case 3:
		r.Magnetic = true
	}
	s.Reservations = []core.Reservation{r}
}

func ruledRequest(random *rand.Rand, nodes uint32) func(*core.JobSpec) {
	return func(s *core.JobSpec) {
		unevenRequest(random, nodes)(s)
		if s.Tasks = 1 + s.Tasks/3; s.MaxNodes > 0 {
			s.MaxNodes = s.Tasks
		}
		s.Nodes = min(s.Nodes, s.Tasks)
		if random.IntN(3) == 0 {
			s.Partition, s.Terms.Partitions = core.SplitPartitions([]string{"main,urgent", "urgent,main", "capped,main"}[random.IntN(3)])
		}
		switch random.IntN(6) {
		case 0:
			s.Terms.Reservation = "r"
		case 1:
			s.Terms.Licenses = "matlab:2"
		case 2:
			s.Gres = "gpu:1"
		}
	}
}

// With limits, reservations and partition lists too, every pending job has a reason. None waits for resources or for
// other jobs on an idle cluster, and one that waits for resources does not start when the limits are lifted.
func TestLimitsAndReservationsAreNeverReportedAsResources(t *testing.T) {
	testenv.Slow(t)
	seeds := []uint64{125, 160, 227, 1633, 2071, 2413} // each has found a fault
	for seed := range uint64(100) {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			c, nodes := newCluster(t), 2+random.Uint32N(3)
			for i := range nodes {
				c.register(fmt.Sprint("n", i+1), core.Resources{CPUs: 2 << random.IntN(3), MemoryMiB: 1000, Gres: "gpu:2"})
			}
			c.specify(func(s *core.ClusterSpec) { randomRules(random, s, c.clock()) })
			s := c.sharingScheduler()
			check := func() {
				c.runUntilQuiet(s, random)
				if out, err := s.Cycle(t.Context()); err != nil || out.Refused > 0 {
					result, _ := c.apply(c.commands[len(c.commands)-1])
					t.Fatalf("the state refuses the plan: %+v, %v\n%s", result, err, c.describe())
				}
				view := c.store.View()
				idle := len(slices.Collect(view.Allocated())) == 0
				for job := range view.Pending() {
					e := s.Explain(job)
					queued := job.Reason == core.ReasonResources || job.Reason == core.ReasonPriority
					if job.Reason == core.ReasonNone || e.Reason == core.ReasonNone || queued && idle {
						t.Fatalf("job %d waits for %s: %s\n%s", job.ID, job.Reason, job.Message, c.describe())
					}
				}
			}
			for range 8 {
				spec := core.JobSpec{Name: "job", User: "ada", Nodes: 1, TimeLimit: time.Hour}
				ruledRequest(random, nodes)(&spec)
				_, _ = c.apply(core.SubmitJobs{ // the rules may refuse it
					RequestKey: fmt.Sprint(random.Uint64()), Jobs: []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}},
				})
				check()
			}
			if seed%2 == 0 {
				c.liftLimitsForOneJob(s, random)
			}
			for busy := true; busy; check() {
				busy = false
				for job := range c.store.View().Allocated() {
					busy = true
					c.end(job.ID)
				}
			}
		})
	}
}

// describe returns the rules, the nodes and the unfinished jobs, for a failure's message.
func (c *cluster) describe() string {
	view := c.store.View()
	rules, _ := json.Marshal(view.Rules().Spec())
	text := string(rules)
	for node := range view.Nodes() {
		text += fmt.Sprintf("\n%s: %v", node.Name, node.Capacity)
	}
	for _, job := range slices.Concat(slices.Collect(view.Allocated()), slices.Collect(view.Pending())) {
		spec, _ := json.Marshal(job.Spec)
		text += fmt.Sprintf("\njob %d on %v, %s: %s", job.ID, c.nodesOf(job.ID), job.Reason, spec)
	}
	return text
}

// liftLimitsForOneJob cancels all pending jobs but the first that waits for resources, which must still wait without limits.
func (c *cluster) liftLimitsForOneJob(s *scheduler.Scheduler, random *rand.Rand) {
	var kept *core.Job
	for job := range c.store.View().Pending() {
		if kept == nil && job.Reason == core.ReasonResources {
			kept = job
			continue
		}
		c.must(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: job.ID}}}, By: "ada"})
	}
	c.runUntilQuiet(s, random)
	if kept == nil || c.job(kept.ID).Reason != core.ReasonResources {
		return
	}
	if kept.Spec.On().Partitions != "" || c.store.View().Rules().Attracts(kept.Spec) { // each alternative has its own reason
		return
	}
	before := c.describe()
	c.specify(func(s *core.ClusterSpec) {
		s.QOS, s.Accounts = []core.QOS{{Name: "normal"}, {Name: "narrow"}}, []core.Account{{Name: "lab", DefaultQOS: "normal"}}
	})
	if c.runUntilQuiet(s, random); c.job(kept.ID).State != core.JobPending {
		c.t.Fatalf("job %d waited for a limit, with the reason Resources\n%s", kept.ID, before)
	}
}

func TestBudgetCountsAllThatAnExclusiveJobHolds(t *testing.T) {
	for _, row := range []struct {
		budget  core.Budget
		reason  core.Reason
		minutes string
	}{{"gres/gpu=100", "AssocGrpGRESMinutes", "240"}, {"mem=30000", "AssocGrpMemMinutes", "60000"}} {
		c := newCluster(t, core.Resources{CPUs: 4, MemoryMiB: 1000, Gres: "gpu:4"})
		c.specify(func(s *core.ClusterSpec) {
			s.Jobs.DenyOnLimit = new(false)
			s.Accounts = []core.Account{{Name: "lab", Limits: core.Limits{Budget: row.budget}}}
			s.Users = []core.User{{Name: "ada", Accounts: []core.Membership{{Account: "lab"}}}}
		})
		id := c.submit(1, exclusively, memory(100), func(s *core.JobSpec) { s.Gres = "gpu:1" })
		c.runCycles(c.sharingScheduler())
		c.waitsFor(id, row.reason, row.minutes)
	}
}
