package api

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
)

func TestNodeRangesAreWidened(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	submit := func(options string) *core.JobSpec {
		t.Helper()
		job := sleepJob(uint32(os.Getuid()))
		job.Spec.Nodes, job.Spec.MaxNodes, job.Spec.Tasks, job.Spec.CPUsPerTask = 2, 4, 6, 2
		job.Spec.Terms, job.Options = &core.Terms{TasksPerNode: 3, GresPerTask: "gpu:1"}, strings.Fields(options)
		submitted, err := client.Submit(t.Context(), apiclient.NewRequestKey(), []core.Submission{job})
		if err != nil {
			t.Fatal(err)
		}
		return r.store.View().Job(submitted.Jobs[0]).Spec
	}
	for options, want := range map[string]bool{"nodes": true, "ntasks": false, "nodes use-min-nodes": false} {
		if got := submit(options).On().Spread; got != want {
			t.Errorf("%s: widened %v, want %v", options, got, want)
		}
	}
	if got := submit("nodes ntasks-per-node").PerNode(4); got.CPUs != 6 || got.Gres != "gpu:3" {
		t.Errorf("3 tasks per node get %+v on each of 4 nodes", got)
	}
	if got := submit("nodes ntasks ntasks-per-node").PerNode(3); got.CPUs != 4 || got.Gres != "gpu:2" {
		t.Errorf("6 tasks get %+v on each of 3 nodes", got)
	}
}

func TestPartitionMayLetAnInfeasibleJobWait(t *testing.T) {
	r := alone(t, false)
	spec := core.ClusterSpec{Partitions: []core.Partition{
		{Name: "main", Default: true}, {Name: "other", Jobs: core.JobRules{RefuseInfeasible: new(false)}},
	}}
	r.must(core.ReplaceSpec{Spec: spec, By: "root"})
	r.must(core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 4}})
	for partition, isRefused := range map[string]bool{"": true, "other": false} {
		job := sleepJob(uint32(os.Getuid()))
		job.Spec.Partition, job.Spec.CPUsPerTask = partition, 5
		if _, err := r.local().Submit(t.Context(), apiclient.NewRequestKey(), []core.Submission{job}); (err != nil) != isRefused {
			t.Errorf("partition %q: got %v", partition, err)
		}
	}
}

func TestNormalizedJobHasOneFormForEachRequest(t *testing.T) {
	line := func(n int) jobChange {
		return func(s *core.JobSpec) { s.Origin = &core.Origin{Host: "h", Line: strings.Repeat("x", n)} }
	}
	memory, nothing := func(s *core.JobSpec) { s.MemoryMiB = 1 }, func(*core.JobSpec) {}
	perGPU := func(gres core.Gres, mib uint64) jobChange {
		return func(s *core.JobSpec) { s.Gres, s.Terms = gres, &core.Terms{MemPerGPU: mib} }
	}
	layout := func(l core.CPULayout) jobChange { return withTerms(core.Terms{Layout: l}) }
	idle, single := layout(core.CPULayout{IdleThreadMemory: true}), layout(core.CPULayout{ThreadsPerCore: 1})
	siblings := layout(core.CPULayout{ThreadsPerCore: 1, SiblingThreads: true})
	for name, c := range map[string]struct {
		option     string
		sent, want jobChange // nil: as sent
	}{
		"a command line at the limit": {"", line(core.MaxCommandLineBytes), nil},
		"a longer one":                {"", line(core.MaxCommandLineBytes + 1), line(0)},
		"--mem=0":                     {"mem", nothing, withTerms(core.Terms{AllMemory: true})},
		"--mem-per-cpu=0":             {"mem-per-cpu", nothing, withTerms(core.Terms{AllMemory: true})},
		"--mem=1":                     {"mem", memory, nil},
		"memory per GPU":              {"", perGPU("gpu:1", 5), nil},
		"without GPUs":                {"", perGPU("", 5), perGPU("", 0)},
		"idle threads":                {"", idle, nil},
		"sibling threads":             {"", siblings, layout(core.CPULayout{SiblingThreads: true})},
		"one thread":                  {"", single, nil},
	} {
		f := newFixture(t)
		job, want := jobWith(c.sent), jobWith(c.sent)
		if c.want != nil {
			want = jobWith(c.want)
		}
		job.Options = []string{c.option}
		f.drafterAs(asAlice).normalizeJob(&job)
		same(t, name, job.Spec, want.Spec)
	}
}

func TestMinimumTimeIsRoundedAndANegativeLimitIsNot(t *testing.T) {
	f := newFixture(t)
	job := jobWith(withTerms(core.Terms{MinTime: time.Second}))
	job.Options, job.Spec.TimeLimit = []string{}, -time.Second
	f.drafterAs(asAlice).normalizeJob(&job)
	sameList(t, "times", []time.Duration{job.Spec.Terms.MinTime, job.Spec.TimeLimit}, time.Minute, -time.Second)
}

func TestComponentsCannotRequireTheSameNode(t *testing.T) {
	for list, want := range map[string]core.Code{"a1": "components_share_node", "a2": "", "a[1-2]": "", "": ""} {
		jobs := twoComponents()
		jobs[0].Spec.Terms.NodeList = "a1"
		jobs[1].Spec.Terms.NodeList = list
		coded(t, list, checkComponentNodes(slices.Concat(jobs, jobs)), want)
	}
}
