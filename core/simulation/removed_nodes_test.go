package simulation

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestRemovedNodesGetTheSizesOfTheirJobs(t *testing.T) {
	nodes := []Nodes{
		{Count: 1, Capacity: core.Resources{CPUs: 4, MemoryMiB: 50, Gres: "gpu:1"}},
		{Count: 1, Capacity: core.Resources{CPUs: 16, MemoryMiB: 100}},
		{Count: 1, Capacity: core.Resources{CPUs: 8, MemoryMiB: 70}},
	}
	w := &Workload{Start: epoch, Requests: []Request{
		ranOn("n1", 1, 0, 0, day),
		ranOn("old1", 3, 0, 0, week),
		ranOn("old2", 8, 0, 0, week), ranOn("old2", 8, 0, week, week), // one after the other
		ranOn("old3", 12, 0, 0, 2*week), ranOn("old3", 12, 0, week, day), // at once
		ranOn("old4", 1, 0, 0, day),
	}}
	w.Requests[6].Runs[0].Partition = "gone"
	restored := w.RestoreNodes(nodes, []Identity{{Name: "n1"}})
	expect(t, "the nodes", restored,
		[]Nodes{nodes[2], nodes[2], {Count: 1, Capacity: core.Resources{CPUs: 24, MemoryMiB: 100}}, nodes[2]})
	expect(t, "the drains", w.Outages,
		[]core.Outage{{Node: "old1", Start: epoch.Add(week)}, {Node: "old2", Start: epoch.Add(2 * week)}})
	spec := core.ClusterSpec{Partitions: []core.Partition{{Name: "a", Default: true, Nodes: "n1,old1"}, {Name: "b", Nodes: "n1"}, {Name: "gone"}}}
	w.listRemovedNodes(&spec)
	expect(t, "the partitions",
		fmt.Sprint(spec.Partitions[0].Nodes, spec.Partitions[1].Nodes, spec.Partitions[2].Nodes), "n1,old[1-3]n1")
}

func TestRemovedNodeHoldsItsShareOfEachJob(t *testing.T) {
	present := testJob{nodes: "n1"}
	for name, c := range map[string]struct {
		jobs []testJob
		want []uint32 // CPUs
	}{
		"of two nodes": {jobs: []testJob{present, {nodes: "old[1-2]", cpus: 8, started: day}}, want: []uint32{4, 4}},
		"later than the peak": {
			jobs: []testJob{present, {nodes: "old", cpus: 3, started: week}, {nodes: "old", cpus: 2, started: day}},
			want: []uint32{3},
		},
		"unknown start":      {jobs: []testJob{present, {nodes: "old"}}},
		"invalid name":       {jobs: []testJob{present, {nodes: "old/1", started: day}}},
		"of another cluster": {jobs: []testJob{{nodes: "old", started: day}}},
	} {
		var got []uint32
		for _, nodes := range workloadOf(c.jobs...).RestoreNodes(nil, []Identity{{Name: "n1"}}) {
			got = append(got, nodes.Capacity.CPUs)
		}
		expect(t, name, got, c.want)
	}
}

func TestRemovedNodeServesUntilItsLastJobEnds(t *testing.T) {
	site := siteOf(t, mainPartition(`nodes = "n[1-2]"`))
	w := workloadOf(
		testJob{cpus: 8, nodes: "n[1-2]", run: 2 * week},
		testJob{cpus: 4, nodes: "n3", submit: day, started: day, run: 6 * day},
		testJob{cpus: 4, submit: 8 * day},
	)
	w.RestoreNodes(site.Nodes, site.Identities)
	got := replay(t, w, site)
	expect(t, "the waits", got.Waits, waits{0, 0, 6 * day})
	expect(t, "the CPUs", got.CPUs, 12)

	site.Nodes[0].Count, site.Identities = 3, append(site.Identities, Identity{Name: "n3"})
	expect(t, "the CPUs of a side that has it", replay(t, w, site).CPUs, 12)
}

func TestRemovedNodeHoldsTheAllocationAndJoinsItsPartition(t *testing.T) {
	w := workloadOf(testJob{nodes: "n1"}, testJob{partition: "gpu", nodes: "old", started: day})
	w.Requests[1].Runs[0].CPUs = 16
	expect(t, "the nodes", w.RestoreNodes(nil, []Identity{{Name: "n1"}}),
		[]Nodes{{Count: 1, Capacity: core.Resources{CPUs: 16}}})
	spec := core.ClusterSpec{Partitions: []core.Partition{{Name: "gpu", Select: "a100"}, {Name: "other", Nodes: "n1,n2"}}}
	w.listRemovedNodes(&spec)
	expect(t, "the partitions", spec.Partitions,
		[]core.Partition{{Name: "gpu", Select: "a100", Nodes: "old"}, {Name: "other", Nodes: "n1,n2"}})
}
