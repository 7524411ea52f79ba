package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestTraceJobSpreadsOverTheFewestNodesOrMore(t *testing.T) {
	type size struct{ Nodes, MaxNodes, Tasks uint32 }
	for name, c := range map[string]struct {
		job  Job
		want size
	}{
		"one task":          {job: Job{Tasks: 1, CPUsPerTask: 1}, want: size{Nodes: 1, Tasks: 1}},
		"many tasks":        {job: Job{Tasks: 5, CPUsPerTask: 2}, want: size{Nodes: 3, MaxNodes: 5, Tasks: 5}},
		"wider than a node": {job: Job{Tasks: 2, CPUsPerTask: 8}, want: size{Nodes: 2, Tasks: 2}},
		"a number of nodes": {job: Job{Nodes: 3, Tasks: 1, CPUsPerTask: 1}, want: size{Nodes: 3, Tasks: 3}},
		"the most nodes": {
			job:  Job{Tasks: 2 * core.MaxNodesPerJob, CPUsPerTask: 1},
			want: size{Nodes: core.MaxNodesPerJob / 2, MaxNodes: core.MaxNodesPerJob, Tasks: 2 * core.MaxNodesPerJob},
		},
	} {
		got := c.job.spec(4)
		expect(t, name, size{Nodes: got.Nodes, MaxNodes: got.MaxNodes, Tasks: got.Tasks}, c.want)
	}
}

// detailedTrace has a value in each field that a workload keeps.
func detailedTrace() *Trace {
	last := &Job{Run: day, Nodes: 1, Tasks: 2, CPUsPerTask: 1, User: "bob", Terms: &core.Terms{GresPerJob: "gpu:1"}}
	component := &Job{Run: hour, Nodes: 1, Tasks: 2, CPUsPerTask: 1, User: "bob", MemPerCPU: 10, Next: last}
	return &Trace{LeftOut: 2, Jobs: []Job{
		{
			Run: week, Limit: 2 * week, Nodes: 2, Tasks: 4, CPUsPerTask: 2, MemoryMiB: 100, Nice: 5,
			User: "ann", Account: "lab", Gres: "gpu:1", Terms: &core.Terms{Hints: core.Hints{"a=b"}},
		},
		{
			Submit: week, Run: day, Tasks: 3, CPUsPerTask: 1, User: "bob",
			Terms: &core.Terms{GresPerTask: "gpu:1"}, Next: component,
		},
	}}
}

var fourCPUs = []Nodes{{Count: 1, Capacity: core.Resources{CPUs: 4}}, {Count: 1, Capacity: core.Resources{CPUs: 2}}}

func TestTraceBecomesAWorkloadWithItsRecord(t *testing.T) {
	w := detailedTrace().Workload(fourCPUs, &Recorded{Start: onDay(7), Zone: "CET-1", Waits: []time.Duration{0, -1}})
	expect(t, "the first request", w.Requests[0], Request{
		Submit: onDay(7),
		Runs:   []Execution{{ID: 1, Time: week, Started: onDay(7), CPUs: 8, GPUs: 2}},
		Parts: []*core.Submission{{Payload: core.Payload{Argv: []string{"true"}}, Spec: core.JobSpec{
			Name: "trace", User: "ann", Account: "lab", Nodes: 2, Tasks: 4, CPUsPerTask: 2, MemoryMiB: 100, Gres: "gpu:1",
			TimeLimit: 2 * week, Nice: 5, Terms: &core.Terms{Hints: core.Hints{"a=b"}},
		}}},
	}, unexported)
	expect(t, "an unknown start", w.Requests[1].Runs[0].Started, time.Time{})
	w.Requests = nil
	expect(t, "the rest", w, &Workload{Start: onDay(7), Zone: "CET-1", Dated: true, LeftOut: 2}, unexported)
}

func TestSizesUndoTheConversionOfATrace(t *testing.T) {
	w, want := detailedTrace().Workload(fourCPUs, nil), detailedTrace()
	w.Start = onDay(-7)
	w.Requests = append(w.Requests, *testJob{background: true}.request())
	w.Requests[0].Runs[0].MilliGPU, want.Jobs[0].MilliGPU = 250, 250
	expect(t, "the trace", w.Sizes(), want)
}

func TestTraceOfAHistoryHasTheJobsThatRanAndAreOver(t *testing.T) {
	spec := &core.JobSpec{Nodes: 1, MaxNodes: 2, Tasks: 2, Terms: &core.Terms{WCKey: "dropped"}}
	shared := &core.JobSpec{Nodes: 1, MaxNodes: 2, Tasks: 2, Terms: &core.Terms{GresPerJob: "gpu:1"}}
	ended := func(id core.JobID, spec *core.JobSpec, submit float64) *core.Job {
		return &core.Job{
			ID:          id,
			Spec:        spec,
			State:       core.JobFailed,
			SubmittedAt: onDay(submit),
			StartedAt:   onDay(20),
			EndedAt:     onDay(27),
		}
	}
	got := FromHistory([]*core.Job{
		ended(1, spec, 15),
		ended(2, shared, 1),
		{ID: 3, Spec: spec, State: core.JobRunning, StartedAt: epoch},
		{ID: 4, Spec: spec, State: core.JobCancelled},
		ended(5, &core.JobSpec{Nodes: 2, MaxNodes: 2, Tasks: 2, Terms: &core.Terms{HetSize: 2}}, 1),
		{ID: 6, Spec: &core.JobSpec{Terms: &core.Terms{HetOffset: 1, HetSize: 2}}, State: core.JobCancelled},
	})
	expect(t, "the trace", got, &Trace{LeftOut: 2, Jobs: []Job{
		{Run: week, Nodes: 1, Tasks: 2, Terms: shared.Terms},
		{Run: week, Nodes: 2, Tasks: 2},
		{Submit: 2 * week, Run: week, Tasks: 2},
	}})
	expect(t, "that of no jobs", FromHistory(nil), &Trace{})
}

func TestNodesWithoutGresRunJobsWithoutTheirs(t *testing.T) {
	got, want := detailedTrace(), detailedTrace()
	got.IgnoreGres()
	want.Jobs[0].Gres, want.Jobs[1].Terms, want.Jobs[1].Next.Next.Terms = "", nil, nil
	expect(t, "ignored", got, want)
	got = detailedTrace()
	got.AdaptGres(fourCPUs)
	expect(t, "adapted", got, want)
}

func TestSplitJobSharesItsNodesAndTasks(t *testing.T) {
	trace := &Trace{Jobs: []Job{
		{Nodes: 2, Tasks: 5, CPUsPerTask: 1},
		{Nodes: 1, Tasks: 5, CPUsPerTask: 1},
		{Nodes: 2, Tasks: 2, CPUsPerTask: 1, Next: &Job{}},
		{Nodes: 2, Tasks: 2, CPUsPerTask: 1, Terms: &core.Terms{GresPerJob: "gpu:2"}},
		{Tasks: 8, CPUsPerTask: 1},
	}}
	want := append([]Job{}, trace.Jobs...)
	trace.SplitJobs(fourCPUs, 0, 1)
	expect(t, "none of the jobs", trace.Jobs, want)
	trace.SplitJobs(fourCPUs, 1, 1)
	want[0] = Job{Nodes: 1, Tasks: 2, CPUsPerTask: 1, Next: &Job{Nodes: 1, Tasks: 3, CPUsPerTask: 1}}
	want[4] = Job{Tasks: 4, CPUsPerTask: 1, Next: &Job{Tasks: 4, CPUsPerTask: 1}}
	expect(t, "all that can be split", trace.Jobs, want)
}
