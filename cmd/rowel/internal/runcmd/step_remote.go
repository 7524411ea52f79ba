package runcmd

import (
	"context"
	"errors"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/step"
)

// runOutside runs tasks in a job that this process is no part of: what is asked for, where the call says.
func runOutside(ctx context.Context, c *cli.Context, r *batch.Request, input batch.Input, call *step.Call, asked *core.Submission) (int, error) {
	stdin, err := openInput(c, input, &asked.Spec)
	if err != nil {
		return core.ExitFailure, err
	}
	defer stdin.Close()
	call.Name, call.Label = step.NewName(), r.Label
	call.Argv, call.Environment, call.Directory = asked.Payload.Argv, asked.Payload.Environment, asked.Spec.WorkDir
	call.Stdin, call.Reader, call.Stdout, call.Stderr = stdin, input.Reader, c.App.Writer, c.App.ErrWriter
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	way, err := followSteps(ctx, cancel, c, call.Name, call.Take)
	if err != nil {
		return core.ExitFailure, err
	}
	call.Way = way
	if r.Terminal {
		defer lendTerminal(call)()
	}
	defer passSignals(call)()
	return call.Run(ctx)
}

// runInJob runs tasks in the job that --jobid names.
func runInJob(c *cli.Context, now time.Time, argv []string, by batch.Submitter) error {
	ref, err := jobflag.ParseRef(c.String("jobid"))
	if err != nil {
		return err
	}
	client, err := remote.NewClient(c)
	if err != nil {
		return err
	}
	defer client.Close()
	jobs, _, err := client.Job(c.Context, ref, false)
	if err != nil {
		return err
	}
	if len(jobs) != 1 || jobs[0].State != core.JobRunning {
		return core.Errorf(core.Conflict, "job %s does not run: tasks can be started in one that does", c.String("jobid"))
	}
	addresses, err := addressesOf(c.Context, client, jobs[0])
	if err != nil {
		return err
	}
	by.Environment = append(by.Environment, shim.Variables(jobs[0], addresses)...)
	r := batch.NewStep(now, by.Environment)
	if err := r.Apply(command.OptionSettings(c, batch.OnRun)); err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	input := r.TakeInput()
	asked, notes, err := r.Submission(core.Payload{Argv: argv}, argv[0], by)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	command.WarnAll(c.App.ErrWriter, notes)
	shares, err := allocationOf(jobs[0]).sharesFor(c, &asked.Spec)
	if err != nil {
		return err
	}
	code, err := runOutside(c.Context, c, r, input, &step.Call{Job: jobs[0].ID, Attempt: jobs[0].Attempt, Nodes: shares}, asked)
	return errors.Join(command.ExitWith(code), err)
}
