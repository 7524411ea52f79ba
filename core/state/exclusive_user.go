package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// A job with --exclusive=user makes its user the owner of its nodes: until it ends, they run only jobs of its user.

func ownerKeys(j *core.Job) []named {
	if !j.Spec.On().ExclusiveUser {
		return nil
	}
	return nodeKeys(j)
}

// HasOwnedNodes reports whether any job with --exclusive=user holds resources.
func (v *View) HasOwnedNodes() bool { return v.tables.jobs.owners.tree.Len() > 0 }

// conflictingJob returns a job of another user that keeps a job off a node, or nil. It ignores the jobs for which
// leaves returns true. Jobs with --exclusive=user must not be staged, and for such a job nothing may be.
func (e *entry) conflictingJob(spec *core.JobSpec, node string, leaves func(*core.Job) bool) *core.Job {
	rivals := e.tables.jobs.owners
	if spec.On().ExclusiveUser {
		rivals = e.tables.jobs.nodes
	}
	for key, other := range rivals.from(named{name: node}) {
		if key.name != node {
			break
		}
		if other = e.job(other.ID); other.Spec.UID != spec.UID && other.State.Allocated() && !leaves(other) {
			return other
		}
	}
	return nil
}

// sharesNodes returns why --exclusive=user keeps a job off the nodes now, or nil.
func (e *entry) sharesNodes(job *core.Job, nodes []string) error {
	if job.Spec.On().ExclusiveUser {
		e.flush()
	}
	for _, node := range nodes {
		if other := e.conflictingJob(job.Spec, node, func(*core.Job) bool { return false }); other != nil {
			return core.Refuse(core.Conflict, "node_of_other_user", job.DisplayID(), node, other.DisplayID())
		}
	}
	return nil
}

// sharesAfter reports whether --exclusive=user lets a job onto a node once the victims are preempted.
func (e *entry) sharesAfter(job *core.Job, node string, victims []core.JobID) bool {
	return e.conflictingJob(job.Spec, node, func(other *core.Job) bool {
		return other.Exiting() || slices.Contains(victims, other.ID) && e.fate(other) != core.PreemptSuspend
	}) == nil
}
