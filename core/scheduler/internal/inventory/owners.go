package inventory

import "github.com/rowelhq/rowel/core"

// Owner is the user for whom a job with --exclusive=user keeps a node. A policy sees such a job as exclusive: it needs
// idle nodes, and then holds them whole. Package validate places the owner's further jobs there.
type Owner struct {
	UID   uint32
	Until int64 // Unix milliseconds at which the last job with --exclusive=user reaches its limit, or Never
	Free  core.Resources

	job core.JobID // that job
}

// Owners maps node names to their owners. It is nil if no node has one.
type Owners map[string]*Owner

func findOwners(source Source) (owners Owners) {
	if view, ok := source.(liveSource); ok && !view.HasOwnedNodes() {
		return nil // without a pass over all running jobs
	}
	for job := range source.Allocated() {
		if !job.Spec.On().ExclusiveUser {
			continue
		}
		if owners == nil {
			owners = Owners{}
		}
		until := ExpectedEnd(job)
		for _, placement := range job.Placements {
			if known := owners[placement.Node]; known == nil || known.Until < until {
				owners[placement.Node] = &Owner{UID: job.Spec.UID, Until: until, job: job.ID}
			}
		}
	}
	if owners == nil {
		return nil
	}
	for node := range source.Nodes() {
		if owner := owners[node.Name]; owner != nil {
			owner.Free = node.Free()
		}
	}
	return owners
}

// Held returns a job's resources on a node as a policy sees them. The job that keeps a node owned also holds the
// node's free resources.
func (o Owners) Held(job *core.Job, placement core.Placement) core.Resources {
	held := job.Holds(placement)
	if owner := o[placement.Node]; owner != nil && owner.job == job.ID {
		return held.Plus(owner.Free)
	}
	return held
}
