package simulation

import (
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func gpuNodes(gres core.Gres) []Nodes {
	return []Nodes{{1, core.Resources{CPUs: 64, MemoryMiB: 1 << 20, Gres: gres}}}
}

func gpuTrace(requests ...core.Gres) *Trace {
	t := &Trace{}
	for i, gres := range requests {
		t.Jobs = append(t.Jobs, Job{Submit: time.Duration(i) * time.Second, Run: time.Second, Nodes: 1, Tasks: 1, CPUsPerTask: 1, User: "ada", Gres: gres})
	}
	return t
}

func TestGPUAllocationAndFragmentation(t *testing.T) {
	policy := backfill(t, `{}`)
	config := Config{Nodes: gpuNodes("gpu:2,shard:20"), Policy: policy, Fallback: policy}
	check := func(got GPUResult, allocation, fragmentation float64) {
		t.Helper()
		if got.Count != 2 || math.Abs(got.Allocation-allocation)+math.Abs(got.Fragmentation-fragmentation) > 1e-9 {
			t.Errorf("got %+v, want %v and %v", got, allocation, fragmentation)
		}
	}
	timed, err := Run(t.Context(), gpuTrace("shard:6", "gpu:2"), config)
	if err != nil {
		t.Fatal(err)
	}
	check(timed.GPUs, (0.6+2)/4, (0.4+1.4)/2/4)

	packed, err := Pack(t.Context(), gpuTrace("shard:6", "shard:6", "shard:6", "shard:6", "shard:4"), config)
	if err != nil || packed.Placed != 3 || packed.Dropped != 2 {
		t.Fatalf("got %+v, %v", packed, err)
	}
	check(packed.GPUs, 0.8, 0.2*4/5)
}

func TestResampleStopsAtTheFill(t *testing.T) {
	trace, nodes := gpuTrace("shard:1", "gpu:1", "", "shard:3"), gpuNodes("gpu:50,shard:200")
	for _, fill := range []float64{0.03, 1.3} {
		got, err := trace.Resample(nodes, fill, 1)
		if again, _ := trace.Resample(nodes, fill, 1); err != nil || !reflect.DeepEqual(got, again) {
			t.Fatalf("one seed gave two traces, or the error %v", err)
		}
		left := 50 * fill
		for _, job := range got.Jobs {
			left -= float64(job.Gres.Count("gpu")) + float64(job.Gres.Count("shard"))/4
		}
		if left < 0 || left >= 1 {
			t.Errorf("fill %v is missed by %v GPUs", fill, left)
		}
	}
	if _, err := gpuTrace("").Resample(nodes, 1, 1); err == nil {
		t.Error("a trace without GPUs was accepted")
	}
}

func TestAdaptGresWarnsOfEachChange(t *testing.T) {
	for _, test := range []struct {
		offered, asked core.Gres
		milli          uint32
		want           core.Gres
		warning        string
	}{
		{"gpu:t4:2", "gpu:t4:1", 0, "gpu:t4:1", ""},
		{"gpu:2", "gpu:t4:1", 0, "gpu:1", "no node has gpu:t4: 1"},
		{"", "gpu:1", 500, "", "gpu dropped"},
		{"nic:1", "gpu:1", 0, "gpu:1", "never start"},
		{"gpu:2", "shard:3", 0, "gpu:1", "to one GPU"},
		{"gpu:2", "gpu:1", 500, "gpu:1", "to one GPU"},
		{"gpu:t4:2,shard:8", "gpu:t4:1", 500, "shard:t4:2", ""},
		{"gpu:t4:2,shard:8", "gpu:1", 510, "shard:3", "to whole shards"},
	} {
		trace := gpuTrace(test.asked)
		trace.Jobs[0].MilliGPU = test.milli
		warned := strings.Join(trace.AdaptGres(gpuNodes(test.offered)), "\n")
		if got := trace.Jobs[0].Gres; got != test.want || !strings.Contains(warned, test.warning) || (warned == "") != (test.warning == "") {
			t.Errorf("%+v: got %q with the warnings %q", test, got, warned)
		}
	}
}

// The node has two GPUs of ten shards, 4 CPUs and 100 MiB.
func TestFreeGPUsAreFragmentsForAJobThatDoesNotFit(t *testing.T) {
	capacity := core.Resources{CPUs: 4, MemoryMiB: 100, Gres: "gpu:2,shard:20"}.Divided()
	for name, c := range map[string]struct {
		spec core.JobSpec
		want float64
	}{
		"the whole node": {spec: core.JobSpec{Nodes: 2, Tasks: 4, CPUsPerTask: 2, MemPerCPU: 25, Gres: "gpu:2"}},
		"more CPUs":      {spec: core.JobSpec{Nodes: 1, Tasks: 5, CPUsPerTask: 1, Gres: "gpu:1"}, want: 2},
		"more memory":    {spec: core.JobSpec{Nodes: 1, MemoryMiB: 101, Gres: "gpu:1"}, want: 2},
		"more memory per CPU": {
			spec: core.JobSpec{Nodes: 1, Tasks: 4, CPUsPerTask: 1, MemPerCPU: 26, Gres: "gpu:1"},
			want: 2,
		},
		"all shards of a GPU": {spec: core.JobSpec{Nodes: 1, Gres: "shard:10"}},
		"more shards":         {spec: core.JobSpec{Nodes: 1, Gres: "shard:11"}, want: 2},
	} {
		m := gpuMeter{samples: []gpuShape{gpuShapeOf(&c.spec)}}
		expect(t, name, m.measure(&core.Node{Capacity: capacity}).fragmented, c.want)
	}
}

func TestGPUFiguresCoverAllNodesAndOnlyTheJobsWithGPUs(t *testing.T) {
	site := siteOf(t, "")
	site.Nodes[0].Capacity.Gres = "gpu:3"
	got, err := Run(t.Context(), &Trace{Jobs: []Job{
		{Run: week, Nodes: 2, Tasks: 2, CPUsPerTask: 1, User: "ann", Gres: "gpu:2"},
		{Run: 2 * week, Tasks: 1, CPUsPerTask: 1, User: "ann"},
	}}, site)
	must(t, err)
	expect(t, "the figures", got.GPUs, GPUResult{Count: 6, Allocation: 2.0 / 3 / 2, Fragmentation: 1.0 / 3 / 2}, nearly)
	expect(t, "those without jobs", replay(t, workloadOf(), site).GPUs, GPUResult{Count: 6})
}

func TestAdaptGresChangesOnlyWhatTheNodesLack(t *testing.T) {
	for name, c := range map[string]struct {
		offered   core.Gres
		job, want Job
	}{
		"shards":              {offered: "gpu:1,shard:4", job: Job{Gres: "shard:3"}, want: Job{Gres: "shard:3"}},
		"shards without GPUs": {offered: "nic:1", job: Job{Gres: "shard:3"}, want: Job{Gres: "shard:3"}},
		"another resource":    {offered: "gpu:1", job: Job{Gres: "nic:2"}, want: Job{Gres: "nic:2"}},
		"more than one GPU": {
			offered: "gpu:1,shard:4",
			job:     Job{Gres: "gpu:1", MilliGPU: 2000},
			want:    Job{Gres: "shard:4"},
		},
		"a fraction of two resources": {
			offered: "gpu:1,nic:1,shard:4",
			job:     Job{Gres: "gpu:1,nic:1", MilliGPU: 500},
			want:    Job{Gres: "gpu:1,nic:1", MilliGPU: 500},
		},
		"per task and per job": {
			offered: "gpu:4",
			job:     Job{Terms: &core.Terms{GresPerTask: "gpu:t4:1", GresPerJob: "gpu:t4:2"}},
			want:    Job{Terms: &core.Terms{GresPerTask: "gpu:1", GresPerJob: "gpu:2"}},
		},
	} {
		trace := &Trace{Jobs: []Job{c.job}}
		trace.AdaptGres(gpuNodes(c.offered))
		expect(t, name, trace.Jobs[0], c.want)
		if c.job.Terms != nil {
			expect(t, name+": the shared terms", c.job.Terms.GresPerJob, "gpu:t4:2")
		}
	}
}
