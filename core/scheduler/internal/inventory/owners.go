package inventory

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Owner is the user for whom a job with --exclusive=user keeps a node. A policy sees such a job as exclusive: it needs
// idle nodes, and then holds them whole. Package validate places the owner's further jobs there.
//
// A job with --exclusive=topo is the owner of all nodes of its blocks, and closes them to every other job.
type Owner struct {
	UID    uint32
	Until  int64 // Unix milliseconds at which the last job with --exclusive=user reaches its limit, or Never
	Free   core.Resources
	Closed bool

	job core.JobID // that job
}

// Owners maps node names to their owners. It is nil if no node has one.
type Owners map[string]*Owner

func findOwners(source Source) (owners Owners) {
	if view, ok := source.(liveSource); ok && !view.HasOwnedNodes() {
		return nil // without a pass over all running jobs
	}
	for job := range source.Allocated() {
		closes := job.PlacedBy().Blocked != ""
		if !job.Spec.On().ExclusiveUser && !closes {
			continue
		}
		if owners == nil {
			owners = Owners{}
		}
		until := ExpectedEnd(job)
		for _, placement := range Placements(job) {
			if known := owners[placement.Node]; known == nil || known.Until < until {
				owners[placement.Node] = &Owner{UID: job.Spec.UID, Until: until, Closed: closes, job: job.ID}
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

// Placements returns a running job's nodes as a policy sees them. They include the others in the blocks that it has to
// itself, on which it has no resources of its own.
func Placements(job *core.Job) []core.Placement {
	blocked := job.PlacedBy().Blocked
	if blocked == "" {
		return job.Placements
	}
	placements, own := slices.Clone(job.Placements), map[string]bool{}
	for i := range placements {
		own[placements[i].Node] = true
		if placements[i].Released { // its block stays closed
			placements[i] = core.Placement{Node: placements[i].Node}
		}
	}
	names, _ := core.ExpandHosts(blocked) // Apply has checked the list
	for _, name := range names {
		if !own[name] {
			placements = append(placements, core.Placement{Node: name})
		}
	}
	return placements
}

// closesAny reports whether a job with --exclusive=topo runs.
func (o Owners) closesAny() bool {
	for _, owner := range o {
		if owner.Closed {
			return true
		}
	}
	return false
}

// asBusy returns the record of an idle node in another job's block as that of a node with a job.
func asBusy(node core.Node) *core.Node {
	node.Jobs = 1
	return &node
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
