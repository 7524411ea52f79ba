package dispatch

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// addComponentReports ends the other components of a saved heterogeneous job, given the result of its leader.
func (r *recollection) addComponentReports(leader *core.Job, report core.JobReport, result *wire.KeptResult) {
	if leader.HetLeader() != leader.ID {
		return
	}
	kept := map[core.JobID]*core.Job{}
	for _, component := range componentsIn(result.GetComponents(), leader) {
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

// addKilledComponents records the other components of an attempt that the rebuild ends.
func (r *recollection) addKilledComponents(components []*core.Job, report core.JobReport) {
	for _, component := range components {
		if !component.State.Terminal() { // else it has ended alone
			component = state.EndedByRebuild(component)
			r.noteFailure(component, report)
		}
		r.add(component)
	}
}

// addStartedComponents ends the rest of a job that must not start twice. A pending leader would requeue its components.
func (r *recollection) addStartedComponents(launch *core.Job) {
	for id := range launch.Components() {
		record := state.StartedOnce(r.view.Job(id), launch.Attempt, launch.StartedAt, []string{r.node})
		if id != launch.ID && record != nil && !r.hasRecord(id) {
			r.add(record)
		}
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

// componentsIn returns the other components of a leader among those that its node has kept.
func componentsIn(records []*wire.Job, leader *core.Job) (all []*core.Job) {
	if leader.HetLeader() != leader.ID {
		return nil
	}
	for _, kept := range records {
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
			Final: leader.Final,
		}
	}
	return core.JobReport{
		Job: component.ID, Attempt: component.Attempt, State: leader.State, Reason: leader.Reason, Message: leader.Message,
		ExitCode: leader.ExitCode, Signal: leader.Signal, Ran: leader.Ran, EndedAt: leader.EndedAt, Final: leader.Final,
	}
}
