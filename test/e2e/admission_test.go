package e2e

import (
	"math/bits"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

const admissionSpec = `
partition "main" { default = true }
partition "long" {}
qos "high" {}
qos "tiny" {
  deny_on_limit = true
  limits {
    per_job { cpus = 1 }
  }
}
`

const admissionLimits = `{
  "max": {"time_seconds": 3600, "cpus": 4, "nodes": 2},
  "partitions": {"long": {"max": {"cpus": 2, "time_seconds": 36000, "mem_mib": 1000}}}
}`

// TestAdmissionJudgesTheEffectiveRequest runs the shipped limits rule on nodes of 2, 4 and 16 CPUs.
func TestAdmissionJudgesTheEffectiveRequest(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	c.addAgent("n2", 4)
	c.addAgent("n3", 16, `gres = "gpu:a100:4"`)
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", admissionSpec, 0o644))
	rule := c.install(t, buildGuest(t, "../../plugins/admission/limits"))
	c.rowel("plugin", "activate", rule.String(), "--config", writeFile(t, c.dir, "limits.json", admissionLimits, 0o644))

	t.Run("commands", c.checkAdmissionCommands)
	t.Run("random requests", c.checkRandomAdmissions)
	t.Run("filter", func(t *testing.T) {
		small, large, long := c.script("pair", ""), c.script("pair", ""), "long"
		small.Spec.Hold, large.Spec.Hold, large.Spec.CPUsPerTask = true, true, 4
		c.submit(small, large)
		pair := core.JobSelection{Filter: core.JobFilter{Names: []string{"pair"}}}
		if done, err := c.client.Update(t.Context(), pair, core.JobChanges{Partition: &long}); err != nil || done.Changed != 1 {
			t.Errorf("got %+v, %v; want only the small job moved", done, err)
		}
	})
}

func (c *cluster) checkAdmissionCommands(t *testing.T) {
	const submit = "submit -H --wrap true "
	for _, step := range []struct {
		line string
		ok   bool
		says string
	}{
		{submit + "-c4", true, "job 1"},
		{submit + "--array=1-3", true, "job 2"},
		{submit + "-c4 -p main,long", false, "in partition long"},
		{submit + "--mincpus=16", false, "16 CPUs"},
		{submit + "--exclusive", false, "16 CPUs"},
		{submit + "--gres=gpu:2 --cpus-per-gpu=8", false, "16 CPUs"},
		{submit + "--gres=gpu:2 --mem-per-gpu=600 -p long", false, "1200 MiB"},
		{submit + "--exclusive -w n1 --qos tiny", false, "QOS tiny allows at most 1 CPUs per job, not 2"},
		{submit + "--exclusive -x n3", true, "job 3"},
		{submit + "-n3 --mincpus=4", true, ""},
		{submit + "-n4", true, ""},
		{submit + "-p long,main", true, ""},
		{"update 1 -t 500", false, "30000 seconds"},
		{"update 2_2 -t 500", false, "30000 seconds"},
		{"update 3 --exclude=", false, "16 CPUs"},
		{"update 3 --qos=tiny", false, "QOS tiny"},
		{"update 1 -t 0", true, "gets the default of 3600 seconds"},
		{"update 1 2 --partition=long", false, "job 1: admission rule limits rejected"},
		{"squeue -h -j 2 -o %P,%m", true, "long,1000M"},
		{"update 1 --account=physics --qos=high --nodelist=n2", true, ""},
		{"squeue -h -j 1 -o %P,%a,%q", true, "main,physics,high"},
		{"job show 1", true, "ReqNodeList=n2"},
		{"scontrol update JobId=2 Partition=main Account=art QOS=high", true, ""},
		{"squeue -h -j 2 -o %P,%a,%q", true, "main,art,high"},
		{"scontrol update JobId=2 TimeLimit=500", false, "30000 seconds"},
		{"update 2 -p main,missing", false, "does not exist"},
	} {
		stdout, stderr, code := cli(t, c, "", strings.Fields(step.line)...)
		if (code == 0) != step.ok || !strings.Contains(stdout+stderr, step.says) {
			t.Errorf("rowel %s: exit %d, %q; want success %v and %q", step.line, code, stdout+stderr, step.ok, step.says)
		}
	}
}

// checkRandomAdmissions submits random requests and updates each concurrently. No allocation that the result
// allows may exceed the rule's limits.
func (c *cluster) checkRandomAdmissions(t *testing.T) {
	random, accepted := rand.New(rand.NewPCG(1, 0)), 0
	sometimes := func(n uint32) uint32 { return random.Uint32N(n) * (random.Uint32N(3) / 2) }
	pick := func(from ...string) *string { return &from[random.IntN(len(from))] }
	nodes := []*core.Node{c.node("n1"), c.node("n2"), c.node("n3")}
	for range 300 {
		job := c.script("random", "")
		s := &job.Spec
		s.Hold, s.Exclusive, s.Gres = true, random.IntN(5) == 0, core.Gres(*pick("", "", "", "gpu:2"))
		s.MaxNodes, s.Tasks, s.CPUsPerTask, s.MemPerCPU = 1+random.Uint32N(3), 1+sometimes(5), 1+sometimes(3), uint64(sometimes(900))
		s.Terms = &core.Terms{
			CPUsPerNode: sometimes(6), CPUsPerGPU: sometimes(4), MemPerGPU: uint64(sometimes(900)),
			Overcommit: random.IntN(8) == 0, Exclude: *pick("", "n3"),
		}
		s.Partition, s.Terms.Partitions = core.SplitPartitions(*pick("main", "long", "main,long", "long,main"))
		submitted, err := c.client.Submit(t.Context(), api.NewRequestKey(), []core.Submission{job})
		if core.KindOf(err) == core.Denied || strings.HasPrefix(string(core.CodeOf(err)), "infeasible_") {
			continue
		} else if err != nil {
			t.Fatal(err)
		}
		accepted++
		ref, limit := core.JobRef{ID: submitted.Jobs[0]}, time.Duration(random.IntN(12))*time.Hour
		c.checkAllocations(t, ref, nodes)
		var updates sync.WaitGroup
		for _, changes := range []core.JobChanges{{TimeLimit: &limit}, {Partition: pick("main", "long", "main,long")}, {Exclude: pick("", "n3")}} {
			updates.Go(func() {
				if _, err := c.client.Update(t.Context(), core.JobSelection{Refs: []core.JobRef{ref}}, changes); err != nil {
					t.Error(err)
				}
			})
		}
		updates.Wait()
		c.checkAllocations(t, ref, nodes)
	}
	if accepted < 75 {
		t.Errorf("only %d requests were accepted", accepted)
	}
}

// checkAllocations compares a job with admissionLimits on every set of nodes that it could get.
func (c *cluster) checkAllocations(t *testing.T, ref core.JobRef, nodes []*core.Node) {
	jobs, _, err := c.client.Job(t.Context(), ref, false)
	if err != nil {
		t.Fatal(err)
	}
	s := jobs[0].Spec
	for set := uint(1); set < 1<<len(nodes); set++ {
		count := uint32(bits.OnesCount(set))
		possible := count >= s.Nodes && count <= s.MostNodes()
		var held core.Resources // all CPUs, and the most memory on one node
		shares := s.Needs(count, nil)
		for i, node := range nodes {
			if set&(1<<i) != 0 {
				share := shares[0]
				shares = shares[1:]
				possible = possible && share.FitsIn(node.Capacity) && node.Name != s.On().Exclude
				if s.Exclusive {
					share = node.Capacity
				}
				held.CPUs, held.MemoryMiB = held.CPUs+share.CPUs, max(held.MemoryMiB, share.MemoryMiB)
			}
		}
		within := map[string]bool{
			"main": held.CPUs <= 4 && s.TimeLimit <= time.Hour,
			"long": held.CPUs <= 2 && s.TimeLimit <= 10*time.Hour && held.MemoryMiB > 0 && held.MemoryMiB <= 1000,
		}
		for _, partition := range s.Partitions() {
			if possible && (!within[partition] || count > 2 || s.TimeLimit == core.Unlimited) {
				t.Fatalf("job %s could hold %v on %d nodes in %s: %+v %+v", ref, held, count, partition, s, s.Terms)
			}
		}
	}
}
