package scheduler

import (
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
)

// A job with --exclusive=user makes its user the owner of its nodes. A policy sees such a job as exclusive: it needs
// idle nodes, and then holds them whole. The core places the owner's further jobs there; see packOwnedNodes.

// owner describes an owned node.
type owner struct {
	uid   uint32
	until int64      // Unix milliseconds at which the last job with --exclusive=user reaches its limit, or never
	job   core.JobID // that job
	free  core.Resources
}

// owners maps node names to their owners.
type owners map[string]*owner

// findOwners returns the owned nodes, without their free resources, or nil if there are none.
func findOwners(allocated iter.Seq[*core.Job]) (found owners) {
	for job := range allocated {
		if !job.Spec.On().ExclusiveUser {
			continue
		}
		until := int64(never)
		if end, limited := job.ExpectedEnd(); limited {
			until = end.UnixMilli()
		}
		if found == nil {
			found = owners{}
		}
		for _, placement := range job.Placements {
			if known := found[placement.Node]; known == nil || known.until < until {
				found[placement.Node] = &owner{uid: job.Spec.UID, until: until, job: job.ID}
			}
		}
	}
	return found
}

// readOwners finds the owned nodes of a scene and what is free on them.
func (p *picture) readOwners(of scene) {
	if view, ok := of.(interface{ HasOwnedNodes() bool }); ok && !view.HasOwnedNodes() {
		p.owners = nil // without a pass over all running jobs
		return
	}
	if p.owners = findOwners(of.Allocated()); p.owners == nil {
		return
	}
	for node := range of.Nodes() {
		if o := p.owners[node.Name]; o != nil {
			o.free = node.Free()
		}
	}
}

// holds returns what a policy is told that a job holds of a node: with the job that keeps the node owned, all that is
// free there.
func (o owners) holds(job *core.Job, placement core.Placement) core.Resources {
	held := job.Holds(placement)
	if known := o[placement.Node]; known != nil && known.job == job.ID {
		return held.Plus(known.free)
	}
	return held
}

// needsIdleNodes reports whether a policy can start a job only on nodes that run nothing.
func needsIdleNodes(spec *core.JobSpec) bool { return spec.Exclusive || spec.On().ExclusiveUser }

// endIfStarted returns when a job that starts now reaches its time limit, in Unix milliseconds, or never.
func endIfStarted(spec *core.JobSpec, now time.Time) int64 {
	if limit := spec.LimitAt(now); limit != core.Unlimited {
		return now.Add(limit).UnixMilli()
	}
	return never
}
