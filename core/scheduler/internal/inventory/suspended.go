package inventory

import "github.com/rowelhq/rowel/core"

// A suspended job that is waiting to resume claims the free CPUs of its nodes, up to its own count. A policy sees them
// as held by that job, so only a job that may preempt it can take them. It claims none while its preemptor has yet to start.

// suspendedJobs lists the jobs that wait to resume on each node, by ID. It is nil if there are none.
type suspendedJobs map[string][]*core.Job

func findSuspended(source Source, preemptors map[core.JobID]bool) (suspended suspendedJobs) {
	if view, ok := source.(liveSource); ok && !view.HasSuspendedJobs() {
		return nil // without a pass over all running jobs
	}
	for job := range source.Allocated() {
		if job.State != core.JobSuspended || job.Held != core.NotHeld || preemptors[job.Paused().PreemptedBy] {
			continue
		}
		if suspended == nil {
			suspended = suspendedJobs{}
		}
		for _, placement := range job.Placements {
			suspended[placement.Node] = append(suspended[placement.Node], job)
		}
	}
	return suspended
}

type claimKey struct {
	job  core.JobID
	node string
}

// withClaims returns a node's record with the claimed CPUs allocated, and notes each job's part.
func (t *Table) withClaims(node core.Node, jobs []*core.Job) *core.Node {
	if t.claimed == nil {
		t.claimed = map[claimKey]uint32{}
	}
	for _, job := range jobs {
		cpus := min(node.Free().CPUs, job.ShareOf(node.Name).CPUs)
		t.claimed[claimKey{job.ID, node.Name}] = cpus
		node.Allocated.CPUs += cpus
	}
	return &node
}

// MayAdjust reports whether Held can differ from cycle to cycle for the same record of a job.
func (t *Table) MayAdjust(job *core.Job) bool {
	return job.State == core.JobSuspended || job.Spec.On().ExclusiveUser || job.PlacedBy().JobsPerCPU > 0 ||
		job.PlacedBy().Blocked != "" || (len(job.Placements) > 0 && job.Placements[0].YieldsShare)
}

// Held returns a job's resources on a node as a policy sees them.
func (t *Table) Held(job *core.Job, placement core.Placement) core.Resources {
	held := t.Owners.Held(job, placement)
	held.MemoryMiB += t.YieldedMemory(job.ID, placement.Node)
	if job.State == core.JobSuspended {
		held.CPUs += t.claimed[claimKey{job.ID, placement.Node}]
	} else if len(t.hidden) > 0 {
		held.CPUs -= t.hidden[claimKey{job.ID, placement.Node}]
	}
	return held
}
