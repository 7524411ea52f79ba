package scheduler

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// A policy schedules a heterogeneous job if it declares abi.InputComponents and has the partitions of all components.
// The fallback policy schedules the others in a pass of its own. Claims keep the reservations of each from the other.

// substitute is the fallback policy in that role. It is a Policy of its own, so that it has its own pipeline.
type substitute struct{ Policy }

// Inputs implements InputReader.
func (substitute) Inputs() []string { return []string{abi.InputComponents} }

// withSubstitute adds the substitute's assignment if a pending job needs it.
func (s *Scheduler) withSubstitute(view *state.View, assignments []assignment) []assignment {
	if len(assignments) == 1 && assignments[0].components {
		return assignments
	}
	var leaders map[core.JobID]bool
	for job := range view.PendingComponents() {
		if job.HetLeader() != job.ID || slices.ContainsFunc(assignments, func(a assignment) bool { return a.fits(view, job) }) {
			continue
		}
		lazymap.Set(&leaders, job.ID, true)
	}
	if leaders == nil {
		return assignments
	}
	for i := range assignments {
		assignments[i].substituted = leaders
	}
	own := assignment{policy: substitute{s.caller.Fallback}, components: true, substituted: leaders, substitute: true}
	return append(assignments, own)
}

// fits reports whether a policy can schedule all components of a job.
func (a assignment) fits(view *state.View, job *core.Job) bool {
	foreign := func(partition string) bool { return a.partitions != nil && !slices.Contains(a.partitions, partition) }
	for id := range job.Components() {
		if slices.ContainsFunc(view.Job(id).Spec.Partitions(), foreign) {
			return false
		}
	}
	return a.components
}

// schedules reports whether a heterogeneous job with a component in the assignment's partitions is its policy's.
func (a assignment) schedules(leader core.JobID) bool {
	return a.components && a.substituted[leader] == a.substitute
}

// hasWhole reports whether an assignment schedules a job in a scope, with all its components.
func (a assignment) hasWhole(view *state.View, scope *eligible.Scope, job *core.Job) bool {
	if job.HetLeader() == 0 {
		return !a.substitute && scope.Has(job.Spec)
	}
	for id := range job.Components() {
		if !scope.Has(view.Job(id).Spec) {
			return false
		}
	}
	return a.schedules(job.HetLeader())
}

// sourceOf returns the state with the pending jobs that an assignment may see.
func (a assignment) sourceOf(view *state.View) eligible.Source {
	if !a.substitute {
		return view
	}
	queue := shortQueue{View: view}
	for job := range view.PendingComponents() {
		if a.substituted[job.HetLeader()] {
			queue.jobs = append(queue.jobs, job)
		}
	}
	return queue
}

// leaderOf returns the leader of a job's heterogeneous job, or 0.
func leaderOf(view *state.View, id core.JobID) core.JobID {
	if job := view.Job(id); job != nil {
		return job.HetLeader()
	}
	return 0
}

func hasPendingComponents(view *state.View) bool {
	for range view.PendingComponents() {
		return true
	}
	return false
}

// keepWholeJobs gives a plan's heterogeneous jobs the form that Apply needs. It drops those that have lost a component to
// a later stage, and those that only wait for ending jobs. view is the state that the plan was made for.
//
// A job that starts stays at the place of its first component, because the rules review the starts in their order.
func keepWholeJobs(view *state.View, plan *core.Plan) {
	if !hasPendingComponents(view) {
		return
	}
	parts, started := map[core.JobID][]core.Preempt{}, map[core.JobID]int{}
	var leaders []core.JobID
	collect := func(part core.Preempt) bool {
		leader := leaderOf(view, part.Job)
		if leader == 0 {
			return false
		}
		if parts[leader] == nil {
			leaders = append(leaders, leader)
		}
		parts[leader] = append(parts[leader], part)
		return true
	}
	for _, start := range plan.Starts {
		if collect(core.Preempt{Start: start}) {
			started[leaderOf(view, start.Job)]++
		}
	}
	plan.Preempts = slices.DeleteFunc(slices.Clone(plan.Preempts), collect)

	starting := map[core.JobID][]core.Preempt{}
	for _, leader := range leaders {
		whole := slices.SortedFunc(slices.Values(parts[leader]), func(a, b core.Preempt) int { return cmp.Compare(a.Job, b.Job) })
		switch {
		case len(whole) != int(view.Job(leader).Spec.On().HetSize):
		case started[leader] == len(whole):
			starting[leader] = whole
		case slices.ContainsFunc(whole, func(p core.Preempt) bool { return len(p.Victims) > 0 }):
			plan.Preempts = append(plan.Preempts, whole...)
		}
	}

	var starts []core.Start
	for _, start := range plan.Starts {
		leader := leaderOf(view, start.Job)
		if leader == 0 {
			starts = append(starts, start)
		}
		for _, part := range starting[leader] {
			starts = append(starts, part.Start)
		}
		delete(starting, leader)
	}
	plan.Starts = starts
}
