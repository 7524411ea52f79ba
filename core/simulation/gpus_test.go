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
