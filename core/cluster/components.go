package cluster

import "github.com/rowelhq/rowel/core"

// StandIn returns the record whose level decides whether and how a running job is preempted. That is the job itself,
// unless it is heterogeneous. Then it is the first component that cannot be preempted, or else the first of the highest
// tier. find returns a record by ID.
func (c *Classes) StandIn(rules *Rules, job *core.Job, find func(core.JobID) *core.Job) *core.Job {
	if job.HetLeader() == 0 {
		return job
	}
	var chosen *core.Job
	for id := range job.Components() {
		switch component := find(id); {
		case !component.State.Allocated():
		case c.Of(rules, component.Spec).Level.Preempt == "":
			return component
		case chosen == nil || c.Of(rules, component.Spec).Level.Tier > c.Of(rules, chosen.Spec).Level.Tier:
			chosen = component
		}
	}
	return chosen
}
