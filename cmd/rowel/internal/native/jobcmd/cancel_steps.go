package jobcmd

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// Cancellation is what cancel does to its targets.
type Cancellation struct {
	Signal int32 // 0: cancel them
	Scope  wire.SignalScope
}

func (x Cancellation) jobs(ctx context.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
	if x.Signal != 0 {
		return client.Signal(ctx, jobs, x.Signal, x.Scope)
	}
	return client.Cancel(ctx, jobs)
}

// run cancels or signals the jobs and steps of the command line.
func (x Cancellation) run(c *cli.Context) error {
	refs, err := jobflag.ParseStepRefs(c.Args().Slice())
	if err != nil {
		return err
	}
	selected, err := filteredSelection(c, jobflag.JobsOf(refs))
	if err != nil {
		return err
	}
	hasStep := slices.ContainsFunc(refs, func(ref jobflag.StepRef) bool { return ref.Step != nil })
	if hasStep && (c.Bool("batch") || c.Bool("full")) {
		return command.UsageErrorf("%s: --batch and --full apply to whole jobs: omit them, or the step", command.Name(c))
	}
	return remote.Do(c, func(client *api.Client) error {
		done, err := x.Apply(c.Context, client, refs, selected.Filter)
		if err != nil {
			return err
		}
		return WriteControlled(c, refs, done)
	})
}

// Apply cancels or signals the named jobs and steps that pass the filter, or without refs all jobs that pass it.
func (x Cancellation) Apply(
	ctx context.Context, client *api.Client, refs []jobflag.StepRef, filter core.JobFilter,
) (core.Controlled, error) {
	if !slices.ContainsFunc(refs, func(ref jobflag.StepRef) bool { return ref.Step != nil }) {
		return inBatches(ctx, client, core.JobSelection{Refs: jobflag.JobsOf(refs), Filter: filter}, x.jobs)
	}
	done := core.Controlled{Errors: make([]error, len(refs))}
	for i, ref := range refs {
		one, err := x.target(ctx, client, core.JobSelection{Refs: []core.JobRef{ref.Job}, Filter: filter}, ref.Step)
		if err != nil {
			return done, err
		}
		copy(done.Errors[i:i+1], one.Errors)
		done.Changed += one.Changed
	}
	return done, nil
}

// target acts on one job or step. Cancelling a batch script cancels its job, which cannot outlive it.
func (x Cancellation) target(
	ctx context.Context, client *api.Client, job core.JobSelection, step *core.StepID,
) (core.Controlled, error) {
	if step == nil {
		return x.jobs(ctx, client, job)
	}
	if *step != core.BatchStep {
		return client.SignalStep(ctx, job, *step, x.Signal)
	}
	records, _, _ := client.Job(ctx, job.Refs[0], false) // the call below reports the error
	if len(records) > 0 && records[0].Interactive {
		refused := core.Errorf(core.NotFound, "job %s has no batch script: name the job or one of its steps", job.Refs[0])
		return core.Controlled{Errors: []error{refused}}, nil
	}
	job.Filter.States = runningOnly(job.Filter.States)
	if len(job.Filter.States) == 0 {
		return core.Controlled{}, nil
	}
	return Cancellation{x.Signal, wire.SignalScope_SIGNAL_SCOPE_SCRIPT}.jobs(ctx, client, job)
}

// runningOnly narrows a state filter, in which none means all, to the states with a batch script.
func runningOnly(filter []core.JobState) []core.JobState {
	return slices.DeleteFunc([]core.JobState{core.JobRunning, core.JobSuspended}, func(state core.JobState) bool {
		return len(filter) > 0 && !slices.Contains(filter, state)
	})
}
