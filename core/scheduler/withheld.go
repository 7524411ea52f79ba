package scheduler

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
)

// dropWithheld takes the jobs out of a plan that an unfinished request is about, and reports whether it had any. It
// asks for another cycle for them.
func (s *Scheduler) dropWithheld(q *eligible.Queue, view *state.View, plan *core.Plan) (dropped bool) {
	isWithheld := func(start core.Start) bool {
		job := view.Job(start.Job)
		return view.MayBeWithdrawn(job) || (s.config.Withholds != nil && s.config.Withholds(job))
	}
	before := len(plan.Starts) + len(plan.Preempts)
	plan.Starts = slices.DeleteFunc(plan.Starts, isWithheld)
	plan.Preempts = slices.DeleteFunc(plan.Preempts, func(p core.Preempt) bool { return isWithheld(p.Start) })
	dropped = len(plan.Starts)+len(plan.Preempts) < before
	if dropped {
		q.PollAt(q.Now.Add(backlogInterval))
	}
	return dropped
}
