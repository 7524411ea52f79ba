package dispatch

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// addComponentReports ends the other components of a saved heterogeneous job, given the result of its leader.
func (r *recollection) addComponentReports(leader *core.Job, report core.JobReport, result *wire.KeptResult) {
	if leader.HetLeader() != leader.ID {
		return
	}
	kept := map[core.JobID]*core.Job{}
	for _, component := range componentsIn(result, leader) {
		kept[component.ID] = component
	}
	for _, component := range r.otherComponents(leader) {
		if alone := kept[component.ID]; alone != nil && alone.State.Terminal() {
			r.setSuspended(component, alone.Paused().Earlier)
			component = alone
		} else if order := result.GetSuspension(); isNewer(order, component) {
			r.setSuspended(component, suspendedUntil(order, report.EndedAt))
		}
		r.reports = append(r.reports, endOf(component, report))
	}
}

// otherComponents returns the rest of a heterogeneous job, as far as it holds resources.
func (r *recollection) otherComponents(job *core.Job) (others []*core.Job) {
	for id := range job.Components() {
		if other := r.view.Job(id); id != job.ID && other != nil && other.State.Allocated() {
			others = append(others, other)
		}
	}
	return others
}

// componentsIn returns the other components that a node has kept with the result of their leader.
func componentsIn(result *wire.KeptResult, leader *core.Job) (all []*core.Job) {
	for _, kept := range result.GetComponents() {
		component, err := wire.ToJob(kept)
		if err == nil && len(component.Placements) > 0 && component.ID != leader.ID && component.HetLeader() == leader.ID {
			all = append(all, component)
		}
	}
	return all
}

// endOf returns the report of a component: its own end if it has ended alone, or else its leader's without the usage.
func endOf(component *core.Job, leader core.JobReport) core.JobReport {
	if component.State.Terminal() {
		return core.JobReport{
			Job: component.ID, Attempt: component.Attempt, State: component.State, Reason: component.Reason, Message: component.Message,
			ExitCode: component.ExitCode, Signal: component.Signal, Ran: component.EndedAt.Sub(component.StartedAt), EndedAt: component.EndedAt,
		}
	}
	return core.JobReport{
		Job: component.ID, Attempt: component.Attempt, State: leader.State, Reason: leader.Reason, Message: leader.Message,
		ExitCode: leader.ExitCode, Signal: leader.Signal, Ran: leader.Ran, EndedAt: leader.EndedAt,
	}
}
