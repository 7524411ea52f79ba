// Package admit has the steps between a request and its SubmitJobs that do not depend on the caller or the machine. The
// API runs them for each submission, and the simulator for each replayed one.
package admit

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// Rules calls the admission rules, which may refuse or amend a job. It returns their notes for the submitter.
type Rules func(ctx context.Context, job *core.Submission) (notes []string, err error)

// Jobs lets the admission rules refuse or amend normalized jobs, completes them with their partitions' defaults, and
// checks the result against the nodes. It returns the notes for the submitter.
func Jobs(ctx context.Context, view *state.View, ask Rules, jobs []core.Submission) (notes []string, err error) {
	for i := range jobs {
		said, err := Job(ctx, view, ask, &jobs[i])
		if err != nil && len(jobs) > 1 {
			return nil, core.Refuse(core.KindOf(err), "in_request", i+1, err)
		}
		if err != nil {
			return nil, err
		}
		notes = append(notes, said...)
	}
	if notes, err = FinishComponents(view, jobs, notes); err != nil {
		return nil, err
	}
	slices.Sort(notes)
	return slices.Compact(notes), nil
}

// Job is Jobs for one job or component.
func Job(ctx context.Context, view *state.View, ask Rules, job *core.Submission) (notes []string, err error) {
	rules := view.Rules()
	if err := rules.ChooseQOS(&job.Spec); err != nil {
		return nil, err
	}
	if notes, err = ask(ctx, job); err != nil {
		return nil, err
	}
	applyDefaultOptions(view, job)
	rules.Redirect(&job.Spec)
	rules.Assign(&job.Spec)
	rules.ApplyDefaults(job)
	if err := rules.CheckAllocation(job.Spec, view.Nodes()); err != nil {
		return nil, err
	}
	return CheckFeasible(view, &job.Spec, notes)
}
