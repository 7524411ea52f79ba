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
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/test/testenv"
)

// forgetful is a policy that preempts, but serves the oldest job first whatever its level, and keeps no room for any.
func forgetful() *policy {
	schedule := func(c *sdk.Cycle) {
		rows := backfill.Queue(c.Picture)
		slices.SortFunc(rows, func(a, b uint32) int { return int(c.Jobs.ID[a]) - int(c.Jobs.ID[b]) })
		for _, job := range rows {
			for node := range uint32(c.Nodes.Len()) {
				if c.Jobs.Nodes[job] == 1 && c.Left(job) > 0 {
					c.Start(job, node)
				}
			}
		}
		backfill.EASY(c)
	}
	return newPolicy("forgetful@1.0.0", func(p *abi.Picture) (*abi.Plan, error) { return sdk.Run(schedule, p), nil })
}

var settlingPolicies = []func() scheduler.Policy{
	func() scheduler.Policy { return forgetful() },
	func() scheduler.Policy { return sharingPolicy(backfill.Options{}) },
	func() scheduler.Policy { return sharingPolicy(backfill.Options{Mode: backfill.ModeStrict}) },
	func() scheduler.Policy { return sharingPolicy(backfill.Options{Mode: backfill.ModeConservative}) },
}

func withQOS(name string) func(*core.JobSpec) { return func(s *core.JobSpec) { s.QOS = name } }

func allowQOS(s *core.ClusterSpec) {
	s.Accounts = []core.Account{{Name: "lab"}}
	for _, q := range s.QOS {
		s.Accounts[0].QOS = append(s.Accounts[0].QOS, q.Name)
	}
}

func inLab(s *core.JobSpec) { s.Account = "lab" }

// contested draws a specification whose tiers and QOS may contradict each other in any way.
func contested(random *rand.Rand, s *core.ClusterSpec) {
	modes := []string{"", core.PreemptOff, core.PreemptCancel, core.PreemptSuspend, core.PreemptSuspend}
	modes = append(modes, slices.Repeat([]string{core.PreemptRequeue}, 7)...)
	s.Partitions, s.Licenses, s.Jobs.ReclaimLicenses = nil, "lic:3", new(random.IntN(4) > 0)
	for i := range 3 {
		p := core.Partition{Name: fmt.Sprint("p", i), Default: i == 0, Tier: random.Uint32N(3), Preempt: modes[random.IntN(len(modes))]}
		p.Jobs.YieldToTiers = new(random.IntN(5) > 0)
		s.Partitions = append(s.Partitions, p)
	}
	for i := range 4 {
		q := core.QOS{Name: fmt.Sprint("q", i), Preempt: modes[random.IntN(len(modes))]}
		for other := range 4 {
			if other != i && random.IntN(3) == 0 {
				q.Preempts = append(q.Preempts, fmt.Sprint("q", other))
			}
		}
		s.QOS = append(s.QOS, q)
	}
	allowQOS(s)
}

func contestant(random *rand.Rand, nodes uint32) func(*core.JobSpec) {
	return func(s *core.JobSpec) {
		s.Account, s.Partition, s.QOS = "lab", fmt.Sprint("p", random.IntN(3)), fmt.Sprint("q", random.IntN(4))
		s.CPUsPerTask, s.MemoryMiB, s.Nice, s.TimeLimit = 1+random.Uint32N(4), 100*random.Uint64N(5), random.Uint32N(3), 1000*time.Hour
		switch random.IntN(8) {
		case 0:
			onNodes(1 + random.Uint32N(nodes))(s)
		case 1:
			array("1-3")(s)
		case 2, 3:
			s.Terms = &core.Terms{Licenses: core.Gres(fmt.Sprint("lic:", 1+random.IntN(3)))}
		case 4:
			s.Exclusive = true
		}
	}
}

// runUntilQuiet runs cycles, and lets preempted jobs exit one by one, until nothing changes any more. No job ends by itself.
// Jobs run long enough between preemptions to have no requeue delay, which would hide a loop.
func (c *cluster) runUntilQuiet(s *scheduler.Scheduler, random *rand.Rand) (preemptions int) {
	c.t.Helper()
	for quiet := 0; quiet < 2; {
		out, err := s.Cycle(c.t.Context())
		if err != nil || out.Fault != nil {
			c.t.Fatalf("cycle: %v, fault %+v", err, out.Fault)
		}
		if preemptions += out.Preempted; preemptions > 100 {
			c.t.Fatalf("jobs still preempt each other: %+v", c.commands[len(c.commands)-8:])
		}
		exiting := slices.DeleteFunc(slices.Collect(c.store.View().Allocated()), func(job *core.Job) bool {
			return job.State != core.JobCompleting
		})
		c.pass(time.Minute)
		if quiet++; len(exiting)+out.Started+out.Preempted > 0 {
			quiet = 0
		}
		if len(exiting) > 0 {
			c.end(exiting[random.IntN(len(exiting))].ID)
		} else {
			c.must(core.ApplyPlan{}) // as a commit probe does
		}
	}
	return preemptions
}

func TestEveryAcceptedSpecificationSettles(t *testing.T) {
	testenv.Slow(t)
	preemptions := 0
	for seed := range uint64(500) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			nodes := 1 + random.Uint32N(3)
			c := newCluster(t, slices.Repeat([]core.Resources{size(4, 1000)}, int(nodes))...)
			c.specify(func(s *core.ClusterSpec) { contested(random, s) })
			policies := newSeat(settlingPolicies[random.IntN(len(settlingPolicies))]())
			if random.IntN(4) == 0 {
				policies.own = map[string]scheduler.Policy{"p1": settlingPolicies[random.IntN(len(settlingPolicies))]()}
			}
			s := scheduler.New(scheduler.Config{}, c.store.View, c, policies, forgetful(), c.clock, hclog.NewNullLogger())
			for range 6 {
				for range 1 + random.IntN(2) {
					c.submit(1, contestant(random, nodes))
				}
				preemptions += c.runUntilQuiet(s, random)
			}
		})
	}
	if t.Logf("%d preemptions", preemptions); preemptions == 0 {
		t.Error("no job was preempted")
	}
}
