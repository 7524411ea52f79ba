package dispatch

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// The steps of a heterogeneous job can use the nodes of all its components, and the leader component's first node
// manages them. Each agent knows the job by the ID of its own component, so a message's job changes on its way.

// wholeJob returns all components of a heterogeneous job in order, or else the job alone.
func wholeJob(view *state.View, job *core.Job) (all []*core.Job) {
	for id := range job.Components() {
		if component := view.Job(id); component != nil {
			all = append(all, component)
		}
	}
	if all == nil {
		return []*core.Job{job}
	}
	return all
}

// managing returns the job or component whose first node manages a job's steps.
func managing(view *state.View, job *core.Job) *core.Job {
	if job.Spec.On().HetOffset == 0 {
		return job
	}
	return wholeJob(view, job)[0]
}

// componentOn returns the component that has a node, or else the job.
func componentOn(view *state.View, job *core.Job, node string) *core.Job {
	for id := range job.Components() {
		if component := view.Job(id); component != nil && holdsNode(component, node) {
			return component
		}
	}
	return job
}

// runs reports whether an attempt of a job, which may be nil, has its nodes.
func runs(job *core.Job, attempt uint32) bool {
	return job != nil && job.State.Allocated() && job.Attempt == attempt
}

// whyUnusable returns why a component cannot run the steps of an attempt, or "".
func (n *stepNodes) whyUnusable(component *core.Job, attempt uint32) string {
	if component.HetLeader() == 0 {
		return ""
	}
	if !runs(component, attempt) {
		return "job " + component.DisplayID() + " is no longer running"
	}
	i := slices.IndexFunc(component.Placements, func(on core.Placement) bool {
		node, known := n.find(on.Node)
		return known && !node.components
	})
	if i >= 0 {
		return "the agent of node " + component.Placements[i].Node + " cannot run steps of heterogeneous jobs: upgrade it"
	}
	return ""
}
