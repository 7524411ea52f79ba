package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/test/testenv"
)

func divided(gres core.Gres) core.Resources { return core.Resources{CPUs: 64, Gres: gres}.Divided() }

func using(gres core.Gres, minutes int) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Gres, s.TimeLimit = gres, time.Duration(minutes)*time.Minute }
}

// planIn runs a cycle in which the controller must accept every proposed start, and returns the plan.
func (c *cluster) planIn(mode backfill.Mode) *abi.Plan {
	c.t.Helper()
	return c.planWith(backfill.Options{Mode: mode})
}

func (c *cluster) planWith(options backfill.Options) (plan *abi.Plan) {
	c.t.Helper()
	plan = &abi.Plan{}
	p := newPolicy("backfill@1.0.0", func(p *abi.Picture) (*abi.Plan, error) {
		encoded := make([]byte, p.Size())
		p.Encode(encoded)
		p, err := abi.OpenPicture(encoded)
		if err == nil {
			plan = sdk.Run(func(c *sdk.Cycle) { backfill.Schedule(c, options) }, p)
		}
		return plan, err
	})
	out := c.cycleWith(p, p)
	starts := slices.DeleteFunc(slices.Clone(plan.Proposals), func(p abi.Proposal) bool { return p.Kind != abi.Start })
	if out.Fault != nil || out.Refused != 0 || out.Started != len(starts) {
		c.t.Fatalf("%d starts give %+v", len(starts), out)
	}
	return plan
}

func TestShardsLieOnOneGPUThatIsNotWhole(t *testing.T) {
	for _, cycle := range []func(*cluster){(*cluster).planned, (*cluster).soundCycle} {
		c := newCluster(t, divided("gpu:2,shard:8"))
		for _, job := range []struct {
			gres core.Gres
			runs bool
		}{{"shard:5", false}, {"gpu:1,shard:1", false}, {"shard:3", true}, {"gpu:2", false}, {"shard:3", true}, {"shard:2", false}, {"gpu:1", false}} {
			id := c.submit(1, using(job.gres, 60-len(slices.Collect(c.store.View().Allocated()))))
			if cycle(c); (c.job(id).State == core.JobRunning) != job.runs {
				t.Errorf("%s is %v", job.gres, c.job(id).State)
			}
		}
	}
}

func TestShardsDoNotDelayAJobThatWaitsForTheGPU(t *testing.T) {
	for _, mode := range []backfill.Mode{backfill.ModeEASY, backfill.ModeConservative} {
		c := newCluster(t, divided("gpu:2,shard:8"))
		early, _ := c.submit(1, using("shard:2", 30)), c.submit(1, using("shard:3", 600))
		c.planIn(mode)
		whole := c.submit(1, using("gpu:1", 60))
		late, elsewhere, short := c.submit(1, using("shard:2", 90)), c.submit(1, using("shard:1", 90)), c.submit(1, using("shard:2", 10))
		c.planIn(mode)
		c.wants(late, core.JobPending)
		c.wants(elsewhere, core.JobRunning)
		c.wants(short, core.JobRunning)
		c.end(early)
		c.end(short)
		c.planIn(mode)
		c.wants(whole, core.JobRunning)
	}
}

func TestPolicyChoosesTheGPUOfShards(t *testing.T) {
	config, _ := json.Parse([]byte(`{"shard_placement": "spread"}`))
	c := newCluster(t, divided("gpu:3,shard:12"), divided("gpu:2,shard:8"))
	first := c.submit(1, using("shard:2", 60), func(s *core.JobSpec) { s.Terms = &core.Terms{NodeList: "n2"} })
	c.planIn(backfill.ModeEASY)
	ids := []core.JobID{first}
	for range 4 {
		ids = append(ids, c.submit(1, using("shard:1", 60), onNodes(2)))
	}
	c.planWith(backfill.FromConfig(config))
	var got []string
	for _, id := range ids {
		for _, placement := range c.job(id).Placements {
			got = append(got, fmt.Sprint(placement.Node, "/", placement.Shards.Items()[0].Device))
		}
	}
	if want := strings.Fields("n2/1 n1/1 n2/2 n1/2 n2/2 n1/3 n2/1 n1/1 n2/2"); !slices.Equal(got, want) {
		t.Errorf("GPUs %v, want %v", got, want)
	}
}

func TestWrongChoiceOfAGPUStartsNothingThere(t *testing.T) {
	for name, test := range map[string]struct {
		gres   core.Gres
		device uint32
		fault  bool
	}{
		"too full":     {gres: "shard:2", device: 0},
		"no shards":    {gres: "gpu:1", device: 1},
		"another node": {gres: "shard:1", device: 2, fault: true},
		"no such GPU":  {gres: "shard:1", device: 4, fault: true},
	} {
		c := newCluster(t, divided("gpu:2,shard:8"), divided("gpu:2,shard:8"))
		c.occupy("n1", 1, using("shard:3", 60))
		c.submit(1, using(test.gres, 60))
		wrong := newPolicy("wrong@1.0.0", func(p *abi.Picture) (*abi.Plan, error) {
			plan := &abi.Plan{Cycle: p.Cycle, GPUs: []uint32{test.device}}
			plan.Add(abi.Proposal{Kind: abi.Start}, 0)
			return plan, nil
		})
		idle := newPolicy("idle@1.0.0", func(p *abi.Picture) (*abi.Plan, error) { return &abi.Plan{Cycle: p.Cycle}, nil })
		if out := c.cycleWith(wrong, idle); out.Started+out.Refused > 0 || (out.Fault != nil) != test.fault {
			t.Errorf("%s: %+v", name, out)
		}
	}
}

func TestPreemptionClearsOneGPU(t *testing.T) {
	for gres, want := range map[core.Gres][]core.JobID{"gpu:1": {4, 5}, "shard:2": {4}, "gpu:2": {1, 2, 3, 4, 5}} {
		c := newCluster(t, divided("gpu:2,shard:8"))
		c.specify(func(s *core.ClusterSpec) {
			s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptCancel}, {Name: "urgent", Tier: 1}}
		})
		for _, shards := range []core.Gres{"shard:1", "shard:1", "shard:2", "shard:3", "shard:1"} {
			c.submit(1, using(shards, 60))
		}
		c.planned()
		urgent := c.submit(1, using(gres, 60), inPartition("urgent"))
		c.planned()
		c.planned()
		var got []core.JobID
		for job := range c.store.View().Allocated() {
			if job.State == core.JobCompleting {
				got = append(got, job.ID)
				c.end(job.ID)
			}
		}
		if c.planned(); !slices.Equal(got, want) {
			t.Errorf("%s preempts %v, want %v", gres, got, want)
		}
		c.wants(urgent, core.JobRunning)
	}
}

// The SDK and the controller each have the rule for choosing a GPU.
func TestPolicyAndControllerAgreeOnShards(t *testing.T) {
	testenv.Slow(t)
	requests := []core.Gres{"shard:1", "shard:2", "shard:3", "shard:a:2", "shard:b:5", "gpu:1", "gpu:2", "gpu:b:1", "gpu:c:1", "nic:1,shard:1"}
	for seed := range uint64(12) {
		random, mode := rand.New(rand.NewPCG(seed, 0)), backfill.Mode(seed%3)
		c := newCluster(t, divided("gpu:a:2,gpu:b:2,gpu:c:1,nic:2,shard:a:8,shard:b:12"), divided("gpu:3,shard:12"), divided("gpu:a:1"))
		t.Log("seed", seed)
		options := backfill.Options{Mode: mode}
		if seed%2 == 1 { // any choice
			options.GPUScore = func(c *sdk.Cycle, job, _ uint32, gpu int) int64 { return int64(c.Jobs.ID[job]) * int64(gpu+1) % 7 }
		}
		for step := 0; step < 60 || len(slices.Collect(c.store.View().Allocated())) > 0; step++ {
			for i := 0; step < 60 && i < 3; i++ {
				gres, kind := requests[random.IntN(len(requests))], random.IntN(12)
				c.submit(1, using(gres, 1+random.IntN(90)), func(s *core.JobSpec) {
					if s.Exclusive = kind == 0; kind == 1 && len(gres) <= len("shard:1") && gres.Items()[0].Type == "" {
						s.Nodes, s.Tasks = 2, 2
					}
				})
			}
			for job := range c.store.View().Allocated() {
				if random.IntN(4) == 0 {
					c.end(job.ID)
				}
			}
			c.pass(time.Minute)
			c.planWith(options)
			for node := range c.store.View().Nodes() {
				used := node.Allocated.Gres
				for _, item := range node.Allocated.Shards.Items() {
					whole, _ := core.ParseGres(strings.Replace("gpu:"+item.Type+":1", "::", ":", 1))
					if used = used.Plus(whole); item.Count < 1 || item.Count > item.PerGPU {
						t.Fatalf("%s has allocated %s", node.Name, node.Allocated.Shards)
					}
				}
				if used.Minus(node.Capacity.Gres) != "" {
					t.Fatalf("%s uses %s", node.Name, used)
				}
			}
		}
		for job := range c.store.View().Pending() {
			t.Fatalf("%s never starts: %s", job.Spec.Gres, job.Message)
		}
	}
}
