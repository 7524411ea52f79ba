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
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/api"
)

// runRemoteStep runs the submission's command on the nodes of call, from a process outside the job.
func runRemoteStep(ctx context.Context, c *cli.Context, r *batch.Request, input batch.Input, call *step.Call, submission *core.Submission) (int, error) {
	stdin, err := openInput(c, input, &submission.Spec)
	if err != nil {
		return core.ExitFailure, err
	}
	defer stdin.Close()
	call.Name, call.Label = step.NewName(), r.Label
	call.Argv, call.Environment, call.Directory = submission.Payload.Argv, submission.Payload.Environment,
		submission.Spec.WorkDir
	call.Stdin, call.Reader, call.Stdout, call.Stderr = stdin, input.Reader, c.App.Writer, c.App.ErrWriter
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	transport, _, err := openStepTransport(ctx, cancel, c, call.Job, call.Attempt, call.Name, call.Take)
	if err != nil {
		return core.ExitFailure, err
	}
	call.Way = transport
	if r.Terminal {
		defer attachTerminal(call)()
	}
	defer forwardSignals(call)()
	return call.Run(ctx)
}

// runInJob runs tasks in the job that --jobid names.
func runInJob(c *cli.Context, now time.Time, argv []string, sender batch.Submitter) error {
	ref, err := jobflag.ParseRef(c.String("jobid"))
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		jobs, _, err := client.Job(c.Context, ref, false)
		if err != nil {
			return err
		}
		if len(jobs) != 1 || jobs[0].State != core.JobRunning {
			return core.Errorf(core.Conflict, "job %s does not run: tasks can be started in one that does", c.String("jobid"))
		}
		variables, err := jobVariables(c.Context, client, jobs[0], nil)
		if err != nil {
			return err
		}
		sender.Environment = append(batch.WithoutOuterJob(sender.Environment), variables...)
		r := batch.NewStep(now, sender.Environment)
		if err := r.Apply(command.OptionSettings(c, batch.OnRun)); err != nil {
			return command.UsageErrorf("%s: %w", command.Name(c), err)
		}
		input := r.TakeInput()
		submission, notes, err := r.Submission(core.Payload{Argv: argv}, argv[0], sender)
		if err != nil {
			return command.UsageErrorf("%s: %w", command.Name(c), err)
		}
		command.WarnAll(c.App.ErrWriter, notes)
		shares, err := allocationOf(jobs[0]).distributeStep(c, &submission.Spec)
		if err != nil {
			return err
		}
		code, err := runRemoteStep(c.Context, c, r, input,
			&step.Call{Job: jobs[0].ID, Attempt: jobs[0].Attempt, Nodes: shares}, submission)
		return errors.Join(command.ExitWith(code), err)
	})
}
