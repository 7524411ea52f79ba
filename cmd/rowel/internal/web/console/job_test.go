package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/web/auth"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/jobform"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

func TestPlotsSumTheNodes(t *testing.T) {
	job := &core.Job{Spec: &core.JobSpec{}}
	var series []*wire.UsageSeries
	for i, node := range []string{"a", "b"} {
		job.Placements = append(job.Placements, core.Placement{Node: node, Resources: core.Resources{CPUs: 4, MemoryMiB: 2048, Gres: "gpu:1"}})
		last := uint64(50_000 - 3000*i) // the nodes' latest samples differ in age
		series = append(series, &wire.UsageSeries{Node: node, StartUnixMilliseconds: 1e12, Points: []*wire.UsagePoint{
			{Milliseconds: 50_000, CpuMilliseconds: 50_000, MemoryBytes: 1 << 30, GpuMeasuredMilliseconds: 50_000},
			{Milliseconds: last, CpuMilliseconds: 3 * last, MemoryBytes: 1 << 30, GpuMilliseconds: 500, GpuMeasuredMilliseconds: 1000, GpuMemoryMib: 512},
		}})
	}
	var got []string
	plots := plotUsage(job, series).Plots
	for _, p := range plots {
		got = append(got, p.Title+": "+p.Summary)
	}
	want := []string{
		"Busy CPUs: mean 4, peak 6 of 8", "Memory: mean 2 GiB, peak 2 GiB of 4 GiB",
		"Busy GPUs: mean 0.5, peak 1 of 2", "GPU memory: mean 512 MiB, peak 1 GiB",
	}
	if !slices.Equal(got, want) || plots[0].Course != "2; 2; 4; 6; 6" {
		t.Errorf("got %q and %s", got, plots[0].Course)
	}
}

func TestFilesThatOtherJobsWriteAreMarked(t *testing.T) {
	job := &core.Job{ID: 9, ArrayID: 7, ArrayIndex: 2, Spec: &core.JobSpec{Name: "n", WorkDir: "/w"}}
	for name, want := range map[string]string{
		"%j.out": "/w/9.out false", "%A_%a": "/w/7_2 false", "/dev/null": "/dev/null false", "": " false",
		"%x.log": "/w/n.log true", "%A.out": "/w/7.out true", "%a.out": "/w/2.out true", "%%j": "/w/%j true",
	} {
		if f := fileOf("", name, job, false); fmt.Sprint(f.Path, " ", f.Shared) != want {
			t.Errorf("%q: got %+v, want %s", name, f, want)
		}
	}
}

func TestALargeArrayIsCountedFromQueueAndHistory(t *testing.T) {
	array, _ := core.ParseArray("0-99999")
	pending, _ := core.ParseArray("60001-99999")
	spec := &core.JobSpec{User: "ada", Array: array}
	element := func(index uint32, state core.JobState) *core.Job {
		return &core.Job{ID: core.JobID(8 + index), ArrayID: 7, ArrayIndex: index, State: state, Spec: spec}
	}
	all := &records{whole: true, queued: map[core.JobID]bool{8: true, 10: true}, jobs: []*core.Job{
		{ID: 7, ArrayID: 7, ArrayPending: pending.Indices, State: core.JobPending, Spec: spec},
		element(0, core.JobRunning), element(2, core.JobFailed), // the first was requeued
	}}
	var past []*core.Job
	for i := range uint32(60_000) {
		past = append(past, element(i, []core.JobState{core.JobFailed, core.JobCompleted}[i%2]))
	}
	all.add(past)
	r, page := requestOf("/jobs/7?state=FAILED&sort=-job"), &jobPage{Job: all.jobs[0]}
	const want = "{map[PENDING:39999 RUNNING:1 COMPLETED:30000 FAILED:29999] 100000 1 true}"
	if err := page.listElements(r, all); err != nil || fmt.Sprint(*page.Counts) != want || page.Elements[0].DisplayID() != "7_59998" {
		t.Errorf("got %v, %v", page.Counts, err)
	}
	for user, resubmitted := range map[string]int{"ada": 29_998, "olga": 0} {
		r.Caller = &auth.Caller{Identity: client.Identity{User: user, Role: core.RoleOperator}}
		f := r.failedOf(all, nil, jobform.Source{Script: "#!/bin/sh"})
		confirmed, err := parseIndexLists(f.Indices())
		if !slices.Equal(f.requeued, []uint32{2}) || len(f.resubmitted) != resubmitted || err != nil || !confirmed(2) || confirmed(0) ||
			confirmed(59_998) != (resubmitted > 0) || len(strings.Join(f.Effects(), "")) > 1000 {
			t.Errorf("%s: %.1000q, %v", user, f.Effects(), err)
		}
	}
}
