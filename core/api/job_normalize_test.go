package api

import (
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestStrictModeWidensNodeRanges(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	submit := func(options string) *core.JobSpec {
		t.Helper()
		job := sleepJob(uint32(os.Getuid()))
		job.Spec.Nodes, job.Spec.MaxNodes, job.Spec.Tasks, job.Spec.CPUsPerTask = 2, 4, 6, 2
		job.Spec.Terms, job.Options = &core.Terms{TasksPerNode: 3, GresPerTask: "gpu:1"}, strings.Fields(options)
		submitted, err := client.Submit(t.Context(), NewRequestKey(), []core.Submission{job})
		if err != nil {
			t.Fatal(err)
		}
		return r.store.View().Job(submitted.Jobs[0]).Spec
	}
	if submit("nodes").On().Spread {
		t.Error("a range is widened without strict mode")
	}
	spec, seen, err := client.Spec(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	spec.Slurm.Strict = true
	if _, err := client.ReplaceSpec(t.Context(), spec, seen, false); err != nil {
		t.Fatal(err)
	}
	if got, err := client.SlurmSettings(t.Context()); err != nil || got != spec.Slurm {
		t.Errorf("settings are %+v, %v", got, err)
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

func TestKeysOverrideTheModeOfASubmission(t *testing.T) {
	for _, strict := range []bool{false, true} {
		r := alone(t, false)
		spec := core.ClusterSpec{Slurm: core.SlurmSettings{Strict: strict}, Partitions: []core.Partition{
			{Name: "main", Default: true},
			{Name: "other", Jobs: core.JobRules{PreferMostNodes: new(!strict), RefuseInfeasible: new(!strict)}},
		}}
		r.must(core.ReplaceSpec{Spec: spec, By: "root"})
		r.must(core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 4}})
		for partition, want := range map[string]bool{"": strict, "other": !strict} {
			job := sleepJob(uint32(os.Getuid()))
			job.Spec.Partition, job.Spec.MaxNodes, job.Options = partition, 2, []string{"nodes"}
			submitted, err := r.local().Submit(t.Context(), NewRequestKey(), []core.Submission{job})
			if err != nil {
				t.Fatal(err)
			}
			if got := r.store.View().Job(submitted.Jobs[0]).Spec.On().Spread; got != want {
				t.Errorf("strict %v, partition %q: widened %v", strict, partition, got)
			}
			job.Spec.CPUsPerTask = 5
			if _, err := r.local().Submit(t.Context(), NewRequestKey(), []core.Submission{job}); (err != nil) != want {
				t.Errorf("strict %v, partition %q: an infeasible job gives %v", strict, partition, err)
			}
		}
	}
}
