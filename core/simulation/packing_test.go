package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestPackingDropsAJobThatDoesNotStartOnArrival(t *testing.T) {
	job := func(nodes, cpus uint32, memory uint64, gres core.Gres) Job {
		return Job{Run: 1, Nodes: nodes, Tasks: nodes, CPUsPerTask: cpus, MemoryMiB: memory, Gres: gres, User: "ann"}
	}
	trace := &Trace{Jobs: []Job{
		job(3, 1, 1, "gpu:1"), // too many nodes, but its share fits one
		job(1, 9, 1, "gpu:1"),
		job(1, 1, 9000, "gpu:1"),
		job(1, 1, 1, "gpu:3"),
		job(1, 9, 1, "gpu:1"), // these three need no cycle
		job(1, 1, 9000, "gpu:1"),
		job(1, 1, 1, "gpu:3"),
		job(1, 1, 1, "gpu:1"),
		job(1, 1, 1, "gpu:2"),
	}}
	var heard []int
	site := siteOf(t, "")
	site.Nodes[0].Capacity.Gres = "gpu:2"
	site.Progress = func(jobs int) { heard = append(heard, jobs) }
	got, err := Pack(t.Context(), trace, site)
	must(t, err)
	expect(t, "the result", got, &PackingResult{
		Policy: "backfill@" + site.Policy.Manifest().Version, Placed: 2, Dropped: 7,
		GPUs: GPUResult{Count: 4, Allocation: 0.75, Fragmentation: 0.25 * 7 / 9},
	}, nearly)
	expect(t, "the jobs that got a cycle", heard, []int{1, 2, 3, 4, 8, 9})
}

func TestPackingRefusesAnInvalidConfiguration(t *testing.T) {
	_, err := Pack(t.Context(), gpuTrace("gpu:1"), siteWith(t, "", Operations{}))
	expect(t, "operations", core.KindOf(err), core.Invalid)
	_, err = Pack(t.Context(), gpuTrace("gpu:1"), siteWithInvalidNode(t))
	expect(t, "a node", core.KindOf(err), core.Invalid)
}

func TestResampleFillsTheGPUsWithJobsThatComeOneByOne(t *testing.T) {
	trace := gpuTrace("gpu:2")
	trace.Jobs[0].Limit = hour
	got, err := trace.Resample(gpuNodes("gpu:4"), 1, 1)
	must(t, err)
	want := gpuTrace("gpu:2", "gpu:2")
	want.Jobs[1].Submit = time.Second
	expect(t, "the trace", got, want)

	_, err = trace.Resample(gpuNodes(""), 1, 1)
	expectError(t, err, "no GPUs to pack")
	_, err = gpuTrace("").Resample(gpuNodes("gpu:4"), 1, 1)
	expectError(t, err, "no GPUs to pack")
}
