package scheduler_test

import (
	"math"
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

// weigh gives the cluster another specification, and has jobs billed.
func (c *cluster) weigh(change func(*core.ClusterSpec)) {
	c.t.Helper()
	spec, index := c.store.View().Spec()
	change(&spec)
	c.must(core.ReplaceSpec{Spec: spec, Seen: index, By: "root", Bills: true})
}

// TestFairShareConvergesToTheShares has everybody submit more than fits for ever, in jobs of all
// sizes, and compares what each got in the end with what they have shares of.
func TestFairShareConvergesToTheShares(t *testing.T) {
	testenv.Slow(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	c := newCluster(t, size(8, 0), size(8, 0))
	c.weigh(func(s *core.ClusterSpec) {
		s.Accounts = []core.Account{{Name: "small"}, {Name: "middle", Shares: 2}, {Name: "large", Shares: 5}}
		s.Users = []core.User{
			{Name: "ann", Accounts: []core.Membership{{Account: "small"}}},
			{Name: "bob", Accounts: []core.Membership{{Account: "middle", Shares: 3}}},
			{Name: "eve", Accounts: []core.Membership{{Account: "middle"}}},
			{Name: "ida", Accounts: []core.Membership{{Account: "large"}}},
		}
		s.Priority = core.PriorityRules{FairShare: 10_000, Age: 10, HalfLife: core.Duration(12 * time.Hour)}
	})
	want := map[string]float64{"ann": 1. / 8, "bob": 3. / 16, "eve": 1. / 16, "ida": 5. / 8}
	users := []string{"ann", "bob", "eve", "ida"}
	sched := c.scheduler(scheduler.Config{}, newPolicy("easy@1", easy), newPolicy("fallback@1", easy))

	const settled, over = 3 * 24 * time.Hour, 12 * 24 * time.Hour
	used := map[string]float64{}
	ends := map[core.JobID]time.Time{}
	waiting := map[string]int{}
	for c.now.Sub(start) < over {
		for _, user := range users {
			for ; waiting[user] < 12; waiting[user]++ {
				c.submit(uint32(1+random.IntN(4)), func(s *core.JobSpec) { s.User = user })
			}
		}
		if _, err := sched.Cycle(t.Context()); err != nil {
			t.Fatal(err)
		}
		next := c.now.Add(over)
		for job := range c.store.View().Allocated() {
			if ends[job.ID].IsZero() {
				ends[job.ID] = c.now.Add(time.Duration(1+random.IntN(60)) * time.Minute)
				waiting[job.Spec.User]--
			}
			if ends[job.ID].Before(next) {
				next = ends[job.ID]
			}
		}
		for job := range c.store.View().Allocated() {
			if c.now.Sub(start) > settled {
				used[job.Spec.User] += next.Sub(c.now).Hours() * float64(job.Placements[0].CPUs)
			}
		}
		c.now = next
		for _, job := range slices.Collect(c.store.View().Allocated()) {
			if !ends[job.ID].After(c.now) {
				c.end(job.ID)
			}
		}
	}
	all := used["ann"] + used["bob"] + used["eve"] + used["ida"]
	for user, part := range want {
		t.Logf("%s has %.3f of the cluster, and shares for %.3f", user, used[user]/all, part)
		if math.Abs(used[user]/all-part) > 0.02 {
			t.Errorf("that is not what %s has shares of", user)
		}
	}
}

func easy(p *abi.Picture) (*abi.Plan, error) { return sdk.Run(backfill.EASY, p), nil }

func TestPolicyIsShownJobsByWhatTheirPriorityIsNow(t *testing.T) {
	c := newCluster(t, size(4, 0))
	c.weigh(func(s *core.ClusterSpec) {
		s.Partitions[0].Priority = 1
		s.Partitions = append(s.Partitions, core.Partition{Name: "high", Priority: 4})
		s.Priority = core.PriorityRules{Partition: 400, Age: 1000, MaxAge: core.Duration(1000 * time.Second)}
	})
	old := c.submit(4)
	c.now = c.now.Add(100 * time.Second)
	urgent := c.submit(4, func(s *core.JobSpec) { s.Partition = "high" })
	given := c.submit(4)
	priority := uint32(core.BasePriority + 300)
	c.must(core.UpdateJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: given}}}, Changes: core.JobChanges{Priority: &priority}, By: "root"})

	nothing := newPolicy("nothing@1", silent)
	c.cycleWith(nothing, nothing)
	if got, want := nothing.picture.Jobs.ID, []uint64{uint64(urgent), uint64(given), uint64(old)}; !slices.Equal(got, want) {
		t.Errorf("the queue is %v, want %v", got, want)
	}
	if got, want := nothing.picture.Jobs.Priority, []uint32{core.BasePriority + 400, priority, core.BasePriority + 200}; !slices.Equal(got, want) {
		t.Errorf("the priorities are %v, want %v", got, want)
	}
	c.now = c.now.Add(time.Hour)
	c.cycleWith(nothing, nothing)
	if got, want := nothing.picture.Jobs.ID, []uint64{uint64(urgent), uint64(old), uint64(given)}; !slices.Equal(got, want) {
		t.Errorf("an hour later the queue is %v, want %v", got, want)
	}
}
