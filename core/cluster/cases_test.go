package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// ruled returns the rules of a specification's JSON members. Unless they name others, it has the partition cpu.
func ruled(t *testing.T, members string) *Rules {
	t.Helper()
	if !strings.Contains(members, `"partitions"`) {
		members = strings.TrimSuffix(`"partitions":[{"name":"cpu","default":true}],`+members, ",")
	}
	var spec core.ClusterSpec
	decoder := json.NewDecoder(strings.NewReader("{" + members + "}"))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&spec); err != nil {
		t.Fatalf("%s: %v", members, err)
	}
	spec.Normalize()
	return New(&spec)
}

// normal is the member that gives the QOS of ask these keys.
func normal(keys string) string { return `"qos":[{"name":"normal",` + keys + `}]` }

// cpu is the member that gives the partition of ask these keys.
func cpu(keys string) string { return `"partitions":[{"name":"cpu","default":true,` + keys + `}]` }

type change = func(*core.JobSpec)

func sized(nodes, tasks uint32) change {
	return func(j *core.JobSpec) { j.Nodes, j.Tasks = nodes, tasks }
}

func upTo(nodes uint32) change { return func(j *core.JobSpec) { j.MaxNodes = nodes } }

func wanting(gres core.Gres) change { return func(j *core.JobSpec) { j.Gres = gres } }

func omitting(options core.Omitted) change { return func(j *core.JobSpec) { j.SetOmitted(options) } }

func exclusive(j *core.JobSpec) { j.Exclusive = true }

func endlessly(j *core.JobSpec) { j.TimeLimit = core.Unlimited }

// nodesOf returns n1, n2 and so on, with these CPUs, 1000 MiB for each, and generic resources.
func nodesOf(gres core.Gres, cpus ...uint32) (nodes []*core.Node) {
	for i, n := range cpus {
		nodes = append(nodes, &core.Node{Name: fmt.Sprint("n", i+1), Capacity: core.Resources{CPUs: n, MemoryMiB: 1000 * uint64(n), Gres: gres}})
	}
	return nodes
}

func expect[T comparable](t *testing.T, rule string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", rule, got, want)
	}
}

// asking returns the job of ask with these JSON members.
func asking(t *testing.T, members string, changes ...change) *core.JobSpec {
	t.Helper()
	job := ask(changes...)
	decoder := json.NewDecoder(strings.NewReader("{" + members + "}"))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(job); err != nil {
		t.Fatalf("%s: %v", members, err)
	}
	job.WorkDir = "/"
	return job
}

func classOf(t *testing.T, members string) *Class {
	t.Helper()
	return ruled(t, members).Class(KeyOf(ask()))
}

func codeOf(v Verdict) core.Code { return v.Coded.Code() }

func names(nodes []*core.Node) string {
	var all []string
	for _, node := range nodes {
		all = append(all, node.Name)
	}
	return strings.Join(all, " ")
}

// pendingJob returns a job that was submitted at noon.
func pendingJob(id core.JobID, spec *core.JobSpec) *core.Job {
	return &core.Job{ID: id, Spec: spec, State: core.JobPending, SubmittedAt: noon, Priority: spec.Priority()}
}

// runningJob returns a job that has held CPUs of n1 since noon.
func runningJob(id core.JobID, spec *core.JobSpec, cpus uint32) *core.Job {
	job := pendingJob(id, spec)
	job.State, job.StartedAt, job.Placements = core.JobRunning, noon, []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: cpus}}}
	return job
}

// denying is ruled for a site that refuses jobs above a limit, unless the members say otherwise.
func denying(t *testing.T, members string) *Rules {
	t.Helper()
	spec := *ruled(t, members).Spec()
	spec.Jobs.DenyOnLimit = cmp.Or(spec.Jobs.DenyOnLimit, new(true))
	return New(&spec)
}
