package runcmd

import (
	"cmp"
	"context"
	"errors"
	"os/signal"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// errJobFinished is the cancellation cause when the job ends while its allocation is in use.
var errJobFinished = errors.New("the job has finished")

// withAllocation submits a job that only holds nodes, calls use once it runs, and ends the job with the exit code of
// use. submission and job are the first component, and variables are the job's environment variables. Unless use knows
// that its command was undisturbed, the job's recorded end decides whether it was terminated.
func withAllocation(c *cli.Context, requests batch.Components, name string, use func(ctx context.Context, submission *core.Submission, job *core.Job, variables []string) (code int, undisturbed bool, err error)) error {
	components, err := holdSubmission(c, requests, name)
	if err != nil {
		return err
	}
	r, submission := requests.Last(), &components[0]
	return remote.Do(c, func(client *api.Client) error {
		ctx, cancel := context.WithCancelCause(c.Context)
		defer cancel(nil)
		p := progress{c, r.Quiet}
		job, hold, amended, err := awaitNodes(ctx, p, client, r, components)
		if err != nil {
			return err
		}
		var released atomic.Bool
		exited := make(chan struct{}) // the job has ended because it was released
		go func() {
			ended, err := client.Wait(ctx, core.JobRef{ID: job.ID})
			switch {
			case err != nil:
			case released.Load() && (ended[0].State == core.JobCompleted || ended[0].State == core.JobFailed):
				close(exited)
			default:
				p.reportEnd(ended[0])
				if hasLostFirstNode(ended[0]) {
					time.Sleep(stopHeadStart)
				}
				cancel(errJobFinished)
			}
		}()
		variables, err := jobVariables(ctx, client, job, submission.Payload.Environment)
		if err != nil {
			return errors.Join(err, cancelJob(client, job.ID))
		}
		code, undisturbed, err := use(ctx, submission, job, append(amended, variables...))
		if context.Cause(ctx) == errJobFinished {
			return command.ExitWith(terminatedCode(code))
		}
		released.Store(true)
		p.report(stageRelinquished, job.ID)
		jobCode := code
		if err != nil { // such as a step that could not start
			jobCode = max(code, core.ExitFailure)
		}
		deadline := time.Now().Add(releasePatience)
		heard := release(ctx, hold, jobCode, exited)
		var stopping *core.Job
		if !undisturbed {
			stopping = awaitReleased(ctx, client, job.ID, deadline, exited)
		}
		hasFinished := context.Cause(ctx) == errJobFinished
		endsAnyway := hasFinished || (stopping != nil && stopping.RequeuedBy == "")
		if !heard && !endsAnyway { // a cancellation would replace the cause of its end
			err = errors.Join(err, cancelJob(client, job.ID))
		}
		if stopping != nil || context.Cause(ctx) == errJobFinished { // perhaps only since the cancellation
			code = terminatedCode(code)
		}
		return errors.Join(command.ExitWith(code), err)
	})
}

// stopHeadStart lets the other nodes learn of a job's end before salloc hangs up its command. From then on they refuse the
// SIGHUP that srun passes on, which would kill tasks that could save a checkpoint.
const stopHeadStart = 2 * time.Second

// hasLostFirstNode reports whether a job may have ended before its other nodes have stopped their tasks.
func hasLostFirstNode(job *core.Job) bool {
	return job.State == core.JobNodeFail && len(job.Placements) > 1 && job.Failed().Node == job.BatchHost()
}

// releasePatience is how long a command waits for the end of a job that it has released.
const releasePatience = 5 * time.Second

// awaitReleased waits until the record of a released job shows how it ends: its node may have accepted an exit code just
// before it was told of a termination. It returns the job if that is still being terminated at the deadline, or else nil.
func awaitReleased(ctx context.Context, client *api.Client, id core.JobID, deadline time.Time, exited <-chan struct{}) *core.Job {
	for ctx.Err() == nil {
		jobs, _, err := client.Job(ctx, core.JobRef{ID: id}, false)
		if err != nil || jobs[0].Result != 0 {
			break
		}
		isLate := time.Now().After(deadline)
		if isLate && jobs[0].State == core.JobCompleting {
			return jobs[0]
		}
		if isLate {
			break
		}
		select {
		case <-exited:
			return nil
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
	}
	return nil
}

// release ends a job with an exit code, and reports whether its first node has heard of that. The node of a job that is
// being terminated no longer answers, so it also returns when ctx is done.
func release(ctx context.Context, hold *step.Hold, code int, exited <-chan struct{}) bool {
	heard := make(chan bool, 1)
	go func() { heard <- hold.End(code, releasePatience) }()
	select {
	case ok := <-heard:
		return ok
	case <-exited:
		return true
	case <-ctx.Done():
		return false
	}
}

func acquireHold(ctx context.Context, c *cli.Context, job *core.Job) (*step.Hold, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	name := step.NewName()
	held := make(chan *step.Hold, 1)
	var hold *step.Hold
	transport, _, err := openStepTransport(ctx, cancel, c, job.ID, job.Attempt, name, func(m *wire.StepMessage) {
		if hold == nil {
			hold = <-held
		}
		hold.Take(m)
	})
	if err != nil {
		cancel(err)
		return nil, err
	}
	h := step.NewHold(transport, job, name)
	held <- h
	go h.Keep(ctx)
	go printNotices(ctx, c, h)
	return h, nil
}

// awaitNodes submits a job and returns it once all its nodes can run tasks, with a hold that lasts until
// holding is done. It follows the job if a node fault requeues it. An interrupt cancels the job, and so does
// the end of --immediate. amended is as in awaitRunning.
func awaitNodes(holding context.Context, p progress, client *api.Client, r *batch.Request, components []core.Submission) (_ *core.Job, _ *step.Hold, amended []string, _ error) {
	c := p.c
	ctx, stop := signal.NotifyContext(c.Context, unix.SIGINT, unix.SIGTERM, unix.SIGHUP)
	defer stop()
	attach(&components[0])
	ref, err := submitHold(c, client, r, components)
	if err != nil {
		return nil, nil, nil, err
	}
	go attend(ctx, client, ref.ID, slurmName(c), c.App.ErrWriter) // until the hold takes over
	var refused error                                             // node error of the latest attempt
	var hold *step.Hold
	for tried := uint32(0); ; {
		running, amended, err := awaitRunning(ctx, p, client, ref, r.Immediate())
		if err != nil {
			return nil, nil, nil, err
		}
		if running.Attempt == tried { // it was not requeued
			if !hold.End(core.ExitFailure, 5*time.Second) {
				refused = errors.Join(refused, cancelJob(client, ref.ID))
			}
			return nil, nil, nil, errors.Join(command.ExitWith(core.ExitFailure), refused)
		}
		if hold, err = acquireHold(holding, c, running); err != nil {
			return nil, nil, nil, errors.Join(err, cancelJob(client, ref.ID))
		}
		if tried, refused = running.Attempt, hold.Ready(ctx); refused == nil {
			return running, hold, amended, nil
		}
	}
}

// reasonTimeout is how long a job without a pending reason may still be about to start.
const reasonTimeout = 5 * time.Second

// awaitRunning returns a job once it runs, and cancels it if ctx is done or immediate has passed first.
// amended has the variables that admission rules have set: the job was submitted without any.
func awaitRunning(ctx context.Context, p progress, client *api.Client, ref core.JobRef, immediate time.Duration) (_ *core.Job, amended []string, _ error) {
	began, queued := time.Now(), false
	delays := backoff.ExponentialBackOff{
		InitialInterval: time.Millisecond, MaxInterval: 300 * time.Millisecond, Multiplier: 1.5,
	}
	for {
		jobs, payload, err := client.Job(ctx, ref, false)
		switch {
		case ctx.Err() != nil:
			if queued {
				p.report(stageInterrupted, ref.ID)
			}
			return nil, nil, errors.Join(command.ExitWith(exitInterrupted), cancelJob(client, ref.ID))
		case err != nil:
			return nil, nil, err
		case jobs[0].State.Terminal():
			return nil, nil, p.failPending(jobs[0])
		case jobs[0].State == core.JobRunning:
			if queued && immediate == 0 {
				p.report(stageAllocated, ref.ID)
			}
			return jobs[0], cmp.Or(payload, &core.Payload{}).Environment, nil
		case immediate > 0 && time.Since(began) >= immediate:
			return nil, nil, errors.Join(core.Errorf(core.Conflict, "Unable to allocate resources: %w", step.ErrBusy), cancelJob(client, ref.ID))
		case !queued && (jobs[0].Reason != core.ReasonNone || time.Since(began) >= reasonTimeout):
			queued = true
			if immediate == 0 {
				if jobs[0].Reason == core.ReasonPartitionDown {
					p.report(stagePartitionDown, ref.ID)
				}
				p.report(stageQueued, ref.ID)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(delays.NextBackOff()):
		}
	}
}

// cancelJob cancels a job, even if the command's context is done.
func cancelJob(client *api.Client, id core.JobID) error {
	done, err := client.Cancel(context.Background(), core.JobSelection{Refs: []core.JobRef{{ID: id}}})
	if err == nil && len(done.Errors) > 0 && core.KindOf(done.Errors[0]) != core.Conflict { // Conflict: already finished
		err = done.Errors[0]
	}
	return err
}

// holdSubmission returns the components of a job that runs nothing by itself, and prints any warnings.
func holdSubmission(c *cli.Context, requests batch.Components, name string) ([]core.Submission, error) {
	sender, err := Submitter()
	if err != nil {
		return nil, err
	}
	components, notes, err := requests.Submissions(core.Payload{Argv: []string{core.HoldCommand}}, name, sender)
	if err != nil {
		return nil, command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	command.WarnAll(c.App.ErrWriter, notes)
	return components, nil
}

func submitHold(c *cli.Context, client *api.Client, r *batch.Request, components []core.Submission) (core.JobRef, error) {
	if err := checkClusters(c, client, r); err != nil {
		return core.JobRef{}, err
	}
	components = slices.Clone(components)
	components[0].Payload.Environment = nil // only the steps need it
	submitted, err := submitJob(c, client, components)
	if err != nil {
		return core.JobRef{}, err
	}
	command.WarnAll(c.App.ErrWriter, submitted.Notes)
	return core.JobRef{ID: submitted.Jobs[0]}, nil
}
