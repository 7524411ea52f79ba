package inventory

import "github.com/rowelhq/rowel/core"

// A node's record omits the memory shares that jobs yield to those that suspend them. A policy sees them as held, as far as
// such a job has not taken them.

// findYielding lists the jobs that yield their share on each node, by ID. It returns nil if there are none.
func findYielding(source Source) (yielding map[string][]*core.Job) {
	if !source.Rules().Suspends() {
		return nil // without a pass over all running jobs
	}
	for job := range source.Allocated() {
		for i := range job.Placements {
			if p := &job.Placements[i]; p.YieldsShare && !p.Released {
				if yielding == nil {
					yielding = map[string][]*core.Job{}
				}
				yielding[p.Node] = append(yielding[p.Node], job)
			}
		}
	}
	return yielding
}

// withYielded returns a node's record with those shares allocated, and notes each job's part.
func (t *Table) withYielded(node core.Node, jobs []*core.Job) *core.Node {
	if t.yielded == nil {
		t.yielded = map[claimKey]uint64{}
	}
	for _, job := range jobs {
		mib := min(node.Free().MemoryMiB, job.PlacementOn(node.Name).MemoryShareMiB)
		t.yielded[claimKey{job.ID, node.Name}] = mib
		node.Allocated.MemoryMiB += mib
	}
	return &node
}

// YieldedMemory returns the MiB that a policy sees as held by a job on a node, and Apply as free.
func (t *Table) YieldedMemory(job core.JobID, node string) uint64 {
	return t.yielded[claimKey{job, node}]
}
