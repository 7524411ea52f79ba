package inventory

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A policy never sees more CPUs allocated than a node has. Where jobs share CPUs, those that end last are shown to
// hold them, because the CPUs are busy until then. The CPUs of the others are hidden.

// Sharing names a partition whose jobs may take CPUs that others use. The zero value offers only idle CPUs.
type Sharing struct {
	Partition  string
	JobsPerCPU uint32
}

// jobsByNode lists the jobs that hold resources on each node.
func jobsByNode(source Source) map[string][]*core.Job {
	jobs := map[string][]*core.Job{}
	for job := range source.Allocated() {
		for _, placement := range job.Placements {
			jobs[placement.Node] = append(jobs[placement.Node], job)
		}
	}
	return jobs
}

// withShared returns a node's record with only the visible CPUs allocated, and notes each job's hidden part.
func (t *Table) withShared(node *core.Node, jobs []*core.Job, sharing Sharing) *core.Node {
	free := node.Free().CPUs
	if sharing.JobsPerCPU > 0 {
		free = max(free, cluster.SharedCPUsOf(node, sharing.Partition, slices.Values(jobs)).InOneRow(sharing.JobsPerCPU))
	}
	excess := node.Allocated.CPUs - (node.Capacity.CPUs - free)
	jobs = slices.DeleteFunc(jobs, func(job *core.Job) bool { return job.PlacedBy().JobsPerCPU == 0 })
	if excess == 0 || len(jobs) == 0 {
		return node
	}
	if t.hidden == nil {
		t.hidden = map[claimKey]uint32{}
	}
	shown := *node
	slices.SortStableFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(ExpectedEnd(a), ExpectedEnd(b)) })
	for _, job := range jobs {
		cpus := min(excess, job.Holds(core.Placement{Resources: job.ShareOf(node.Name)}).CPUs)
		t.hidden[claimKey{job.ID, node.Name}] = cpus
		shown.Allocated.CPUs, excess = shown.Allocated.CPUs-cpus, excess-cpus
	}
	return &shown
}

// HidesCPUs reports whether a job has more CPUs on the node in a row than a policy sees.
func (t *Table) HidesCPUs(job core.JobID, row uint32) bool {
	return len(t.hidden) > 0 && t.hidden[claimKey{job, t.List[row].Name}] > 0
}
