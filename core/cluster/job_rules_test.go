package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

type edit = func(*core.JobSpec)

func withTerms(terms core.Terms) edit { return func(j *core.JobSpec) { j.Terms = &terms } }

// submitted returns a batch job as it is queued in a cluster with one partition.
func submitted(t *testing.T, spec core.ClusterSpec, change edit, options ...string) (*core.JobSpec, error) {
	t.Helper()
	rules := rulesOf(t, spec)
	s := core.Submission{Options: options, Payload: core.Payload{Script: []byte("#!/bin/sh\n")}}
	s.Spec = core.JobSpec{Name: "job", User: "ann", Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: "/"}
	change(&s.Spec)
	rules.Assign(&s.Spec)
	rules.ApplyDefaults(&s)
	class := rules.Class(KeyOf(&s.Spec))
	err, once := class.Admit(&s.Spec), s.Spec.Size()
	if _ = class.Keep(&s.Spec); s.Spec.Size() != once {
		t.Errorf("an update changes %+v to %+v", once, s.Spec.Size())
	}
	return &s.Spec, err
}

func TestJobRulesShapeRequests(t *testing.T) {
	plain := func(*core.JobSpec) {}
	memory := func(mib uint64) edit { return func(j *core.JobSpec) { j.MemoryMiB = mib } }
	gpus := func(j *core.JobSpec) { j.Gres = "gpu:2" }
	all := withTerms(core.Terms{AllMemory: true})
	standard := func(m core.MemoryRule) core.JobRules { return core.JobRules{DefaultMemory: m} }
	bound := func(m core.MemoryRule) core.JobRules { return core.JobRules{MaxMemory: m} }
	perCPU, perNode := core.MemoryRule{PerCPU: 100}, core.MemoryRule{PerNode: 500, PerGPU: 300}
	for name, test := range map[string]struct {
		cluster, partition core.JobRules
		job                edit
		options            []string
		want               string // CPUs, MiB and exclusiveness, or a part of the refusal
	}{
		"inherited":             {cluster: standard(perCPU), job: plain, want: "1 100 false"},
		"replaced":              {cluster: standard(perCPU), partition: standard(perNode), job: plain, want: "1 500 false"},
		"per GPU":               {partition: standard(perNode), job: gpus, want: "1 600 false"},
		"requested":             {partition: standard(perNode), job: memory(7), want: "1 7 false"},
		"zero":                  {cluster: standard(perCPU), job: all, want: "1 8000 false"},
		"zero, maximum per CPU": {cluster: bound(perCPU), job: all, want: "16 8000 true"},
		"all by default":        {cluster: standard(core.MemoryRule{All: true}), job: plain, want: "1 8000 false"},
		"all, but not here":     {cluster: standard(core.MemoryRule{All: true}), partition: standard(perCPU), job: plain, want: "1 100 false"},
		"whole cores":           {cluster: core.JobRules{WholeCores: most(true), DefaultMemory: perCPU}, job: plain, want: "2 200 false"},
		"uncounted":             {cluster: core.JobRules{CountMemory: most(false)}, job: memory(7), want: "1 0 false"},
		"a client's own rules": {
			job: func(j *core.JobSpec) { j.MemoryMiB, j.Terms = 7, &core.Terms{UncountedMemory: true} }, want: "1 7 false",
		},
		"exclusive, with its own memory": {
			cluster: core.JobRules{WholeNodes: most(true), ExclusiveMemory: most(false), DefaultMemory: perCPU}, job: plain,
			want: "16 1600 true",
		},
		"zero, maximum":  {cluster: bound(perNode), job: all, want: "1 500 false"},
		"CPUs per GPU":   {cluster: core.JobRules{CPUsPerGPU: 3, DefaultMemory: perCPU}, job: gpus, want: "6 600 false"},
		"one CPU, typed": {cluster: core.JobRules{CPUsPerGPU: 3}, job: gpus, options: []string{"cpus-per-task"}, want: "1 0 false"},
		"no GPU":         {cluster: core.JobRules{CPUsPerGPU: 3}, job: plain, want: "1 0 false"},
		"whole nodes":    {cluster: core.JobRules{WholeNodes: most(true)}, job: plain, want: "16 8000 true"},
		"except here": {
			cluster: core.JobRules{WholeNodes: most(true)}, partition: core.JobRules{WholeNodes: most(false)}, job: plain, want: "1 0 false",
		},
		"CPUs for memory":         {cluster: bound(perCPU), job: memory(250), want: "3 250 false"},
		"CPUs for memory per CPU": {cluster: bound(perCPU), job: func(j *core.JobSpec) { j.MemPerCPU, j.Tasks = 150, 2 }, want: "4 300 false"},
		"too much per node":       {cluster: bound(perNode), job: memory(501), want: "at most 500 MiB per node, not 501"},
		"too much per GPU":        {cluster: bound(perNode), job: func(j *core.JobSpec) { j.Gres, j.MemoryMiB = "gpu:1", 400 }, want: "per GPU, not 400"},
	} {
		spec := core.ClusterSpec{Jobs: test.cluster, Partitions: []core.Partition{{Name: "main", Jobs: test.partition}}}
		job, err := submitted(t, spec, test.job, test.options...)
		need := job.Takes(job.Charged(job.PerNode(1), 2), core.Resources{CPUs: 16, MemoryMiB: 8000, Gres: "gpu:4"})
		if got := fmt.Sprint(need.CPUs, need.MemoryMiB, job.Exclusive); err == nil && got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		} else if err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %s", name, err, test.want)
		}
	}
}

func TestRequeueDefault(t *testing.T) {
	for _, test := range []struct {
		rule        *bool
		given, want [2]bool // --requeue, --no-requeue
	}{
		{want: [2]bool{true, false}},
		{given: [2]bool{false, true}, want: [2]bool{false, true}},
		{rule: most(true), want: [2]bool{true, false}},
		{rule: most(false), want: [2]bool{false, true}},
		{rule: most(false), given: [2]bool{true, false}, want: [2]bool{true, false}},
	} {
		spec := core.ClusterSpec{Jobs: core.JobRules{Requeue: test.rule}}
		job, err := submitted(t, spec, func(j *core.JobSpec) { j.Requeue, j.NoRequeue = test.given[0], test.given[1] })
		if got := [2]bool{job.Requeue, job.NoRequeue}; err != nil || got != test.want {
			t.Errorf("%+v: got %v, %v", test, got, err)
		}
	}
}

func TestPartitionQOSReplacesTheSameLimitsOfTheJobs(t *testing.T) {
	for _, test := range []struct {
		partitionWins, jobWins bool
		time                   time.Duration
		cpus                   uint32
	}{{false, false, 24 * time.Hour, 4}, {true, false, 336 * time.Hour, 16}, {true, true, 24 * time.Hour, 4}} {
		limits := func(wall int, cpus uint32) core.Limits {
			return core.Limits{PerJob: core.Bounds{Wall: hours(wall)}, PerUser: core.Bounds{CPUs: &cpus}}
		}
		spec := core.ClusterSpec{
			Jobs:       core.JobRules{DenyOnLimit: new(true)},
			Partitions: []core.Partition{{Name: "main", QOS: "long", QOSOverrides: test.partitionWins}},
			QOS: []core.QOS{
				{Name: "long", Limits: limits(336, 16)}, {Name: "normal", Limits: limits(24, 4), OverridesPartition: test.jobWins},
			},
		}
		spec.QOS[1].Limits.PerJob.MemoryMiB = most(uint64(100))
		try := func(cpus uint32, memory uint64) (*core.JobSpec, error) {
			return submitted(t, spec, func(j *core.JobSpec) { j.QOS, j.CPUsPerTask, j.MemoryMiB = "normal", cpus, memory })
		}
		if job, err := try(test.cpus, 100); err != nil || job.TimeLimit != test.time {
			t.Errorf("%+v: time limit %v, %v", test, job.TimeLimit, err)
		}
		if _, err := try(test.cpus+1, 100); err == nil {
			t.Errorf("%+v: admitted one CPU more", test)
		}
		if _, err := try(1, 101); err == nil {
			t.Errorf("%+v: the limit that only the job's QOS has does not apply", test)
		}
	}
}

func TestPartitionHasItsOwnBillingWeights(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{
		Partitions: []core.Partition{{Name: "cpu", Default: true}, {Name: "gpu", Billing: core.Billing{GPU: 7}}},
		Priority:   core.PriorityRules{Billing: core.Billing{CPU: 5}},
	})
	for partition, want := range map[string]uint64{"cpu": 10, "gpu": 21} {
		if got := rules.Rate(&core.JobSpec{Partition: partition}, &Demand{CPUs: 2, Gres: "gpu:3"}); got != want {
			t.Errorf("%s: rate %d, want %d", partition, got, want)
		}
	}
}

func TestShardWithoutAWeightIsProratedOrFree(t *testing.T) {
	for _, test := range []struct {
		key  *bool
		want uint64
	}{{nil, 0}, {most(true), 250}, {most(false), 0}} {
		rules := rulesOf(t, core.ClusterSpec{
			Priority: core.PriorityRules{Billing: core.Billing{GPU: 1000}, ProrateShards: test.key},
		})
		if got := rules.Rate(&core.JobSpec{}, &Demand{Gres: "shard:1", SharedMilliGPUs: 250}); got != test.want {
			t.Errorf("%+v: rate %d", test, got)
		}
	}
}

func TestMovedJobEqualsOneSubmittedThere(t *testing.T) {
	var spec core.ClusterSpec
	for i, jobs := range []core.JobRules{
		{},
		{DefaultMemory: core.MemoryRule{PerCPU: 100, PerGPU: 300}, CPUsPerGPU: 3, Requeue: new(false)},
		{DefaultMemory: core.MemoryRule{PerNode: 500}, MaxMemory: core.MemoryRule{PerCPU: 70}},
		{DefaultMemory: core.MemoryRule{All: true}, WholeCores: new(true)},
		{WholeNodes: new(true), ExclusiveMemory: new(false), CountMemory: new(false)},
	} {
		spec.Partitions = append(spec.Partitions, core.Partition{Name: fmt.Sprint("p", i), Default: i == 0, Jobs: jobs})
	}
	spec.Slurm.Strict = true
	describe := func(j *core.JobSpec) string {
		terms := *j.On()
		terms.Unscaled = nil
		return fmt.Sprintf("%+v %v %v %+v", j.Size(), j.Requeue, j.NoRequeue, terms)
	}
	for i, request := range []edit{
		func(*core.JobSpec) {},
		func(j *core.JobSpec) { j.Gres = "gpu:2" },
		func(j *core.JobSpec) { j.MemPerCPU, j.CPUsPerTask, j.Requeue = 151, 2, true },
		func(j *core.JobSpec) { j.MemoryMiB, j.Exclusive = 250, true },
		withTerms(core.Terms{AllMemory: true}),
	} {
		for _, from := range spec.Partitions {
			for _, to := range spec.Partitions {
				moved, _ := submitted(t, spec, func(j *core.JobSpec) { request(j); j.Partition = from.Name })
				want, _ := submitted(t, spec, func(j *core.JobSpec) { request(j); j.Partition = to.Name })
				moved.Partition = to.Name
				if err := rulesOf(t, spec).Class(KeyOf(moved)).Admit(moved); err != nil || describe(moved) != describe(want) {
					t.Errorf("request %d from %s to %s: %v\ngot  %s\nwant %s", i, from.Name, to.Name, err, describe(moved), describe(want))
				}
			}
		}
	}
}
