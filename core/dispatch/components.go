package dispatch

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// recordForNodes returns a job as agents get it. They know it only by its launch name, whatever their release.
func recordForNodes(job *core.Job) *wire.Job {
	m := wire.FromJob(job)
	m.Spec.Name = job.Spec.LaunchName()
	return m
}

// launchedJob returns a job as its first node gets it. Only the leader of a heterogeneous job opens the script's files.
func launchedJob(job *core.Job) *wire.Job {
	m := recordForNodes(job)
	if job.Spec.On().HetOffset > 0 {
		m.Spec.Output, m.Spec.Error, m.Spec.Terms.Input = "", "", ""
	}
	return m
}

// componentsOf describes all components of a heterogeneous job, or returns nil for another job.
func componentsOf(view *state.View, job *core.Job) (all []*wire.LaunchComponent) {
	for id := range job.Components() {
		component := view.Job(id)
		all = append(all, &wire.LaunchComponent{
			Job:            recordForNodes(component),
			Addresses:      addresses(view, component),
			ThreadsPerCore: threadsPerCore(view, component),
			CpusPerSocket:  cpusPerSocket(view, component),
		})
	}
	return all
}

// tellOfComponentEnd tells the first node of a heterogeneous job that a component has ended alone. After a rebuild, that
// node reports the results of all components.
func (r *router) tellOfComponentEnd(view *state.View, job *core.Job) {
	if job.Spec.On().HetOffset == 0 || !job.State.Terminal() {
		return
	}
	leader := view.Job(job.HetLeader())
	if !isUnstopped(leader) {
		return
	}
	if s := r.joined[leader.BatchHost()]; s != nil {
		end := &wire.ComponentEnd{Leader: &wire.RunningJob{Job: uint64(leader.ID), Attempt: leader.Attempt}, Record: wire.FromJob(job)}
		s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_ComponentEnd{ComponentEnd: end}})
	}
}
