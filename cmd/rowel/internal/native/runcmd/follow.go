package runcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// Attachment connects a job to the output streams and interrupts of this process.
type Attachment struct {
	Stdout, Stderr io.Writer
	Interrupts     <-chan os.Signal
	ReasonInterval time.Duration // polling interval for a pending job's reason
	Ended          []*core.Job   // set by Follow
}

// Follow submits a job, streams its output and waits for it. A nonzero exit code is returned as a command.ExitError.
func Follow(ctx context.Context, client *api.Client, job *core.Submission, a *Attachment) error {
	ctx, cancel := context.WithCancelCause(ctx)
	a.Stderr = &lockedWriter{to: a.Stderr}
	ids := make(chan core.JobID, 1)
	var watching sync.WaitGroup
	watching.Go(func() { a.watchInterrupts(ctx, cancel, client, ids) })
	defer watching.Wait()
	defer cancel(nil)

	submitted, err := client.Submit(ctx, api.NewRequestKey(), []core.Submission{*job})
	if err != nil {
		return orInterrupted(ctx, err)
	}
	command.WarnAll(a.Stderr, submitted.Notes)
	ref := core.JobRef{ID: submitted.Jobs[0]}
	ids <- ref.ID
	if job.Spec.From().Attached {
		watching.Go(func() { attend(ctx, client, ref.ID, "srun", a.Stderr) })
	}
	watching.Go(func() { a.reportPendingReason(ctx, client, ref) })

	streamErr := client.Logs(ctx, ref, wire.OutputStream_OUTPUT_STREAM_UNSPECIFIED, true, a.writeOutput)
	jobs, err := client.Wait(ctx, ref)
	if err != nil {
		return orInterrupted(ctx, err)
	}
	a.Ended = jobs
	return exitWithOutput(jobs, streamErr, a.Stderr)
}

// exitWithOutput is exitWithJobs for a job whose output was followed. Lost output is a failure even if the job
// succeeded.
func exitWithOutput(jobs []*core.Job, streamErr error, stderr io.Writer) error {
	if streamErr == nil || len(jobs) == 0 || neverRan(jobs) {
		return exitWithJobs(jobs, stderr)
	}
	command.Warn(stderr, fmt.Sprintf("cannot read the output of job %s: %v", jobs[0].DisplayID(), streamErr))
	if err := exitWithJobs(jobs, stderr); err != nil || wire.IsNotStored(streamErr) {
		return err
	}
	return command.ExitWith(core.ExitFailure)
}

// neverRan reports whether a job ended without starting, and so has no output.
func neverRan(jobs []*core.Job) bool {
	return (len(jobs) == 1 || jobs[0].HetLeader() != 0) && (jobs[0].StartedAt.IsZero() || jobs[0].Reason == core.ReasonJobLaunchFailure)
}

// writeOutput writes a chunk of job output to the matching stream.
func (a *Attachment) writeOutput(stream wire.OutputStream, data []byte) error {
	to := a.Stdout
	if stream == wire.OutputStream_OUTPUT_STREAM_STDERR {
		to = a.Stderr
	}
	_, err := to.Write(data)
	return err
}

// errDetached is the cancellation cause when the user detaches from a job.
var errDetached = errors.New("interrupted")

// orInterrupted returns the exit code of an interruption if there was one, else err.
func orInterrupted(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errDetached) {
		return command.ExitWith(exitInterrupted)
	}
	return err
}

// watchInterrupts cancels the job on the first interrupt and detaches on the second. An interrupt before the
// submission is acknowledged aborts the request.
func (a *Attachment) watchInterrupts(ctx context.Context, detach context.CancelCauseFunc, client *api.Client, ids <-chan core.JobID) {
	select {
	case <-ctx.Done():
		return
	case <-a.Interrupts:
	}
	select {
	case id := <-ids:
		command.Warn(a.Stderr, fmt.Sprintf("cancelling job %d; interrupt again to detach", id))
		var cancelling sync.WaitGroup
		defer cancelling.Wait()
		cancelling.Go(func() { a.cancelJob(ctx, client, id) })
		select {
		case <-ctx.Done():
		case <-a.Interrupts:
			command.Warn(a.Stderr,
				fmt.Sprintf(`detached from job %d; "rowel job show %d" shows its state`, id, id))
			detach(errDetached)
		}
	default:
		command.Warn(a.Stderr, `interrupted while submitting, outcome unknown: check "rowel queue --me"`)
		detach(errDetached)
	}
}

func (a *Attachment) cancelJob(ctx context.Context, client *api.Client, id core.JobID) {
	done, err := client.Cancel(ctx, core.JobSelection{Refs: []core.JobRef{{ID: id}}})
	if err == nil && len(done.Errors) > 0 {
		err = done.Errors[0]
	}
	if err != nil && ctx.Err() == nil {
		command.Warn(a.Stderr, fmt.Sprintf("cannot cancel job %d: %v", id, err))
	}
}

// reportPendingReason prints the reason of a job that is still pending after ReasonInterval, and again whenever it
// changes.
func (a *Attachment) reportPendingReason(ctx context.Context, client *api.Client, ref core.JobRef) {
	ticker := time.NewTicker(a.ReasonInterval)
	defer ticker.Stop()
	var reported core.Reason
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		jobs, _, err := client.Job(ctx, ref, true)
		if err != nil {
			continue // the Wait call reports errors
		}
		if len(jobs) == 0 || jobs[0].State != core.JobPending {
			return
		}
		if j := jobs[0]; j.Reason != core.ReasonNone && j.Reason != reported {
			reported = j.Reason
			command.Warn(a.Stderr, fmt.Sprintf("job %s is pending%s", j.DisplayID(), reasonSuffix(j)))
		}
	}
}

// lockedWriter serializes concurrent writes.
type lockedWriter struct {
	mu sync.Mutex
	to io.Writer // guarded by mu
}

func (w *lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.to.Write(p)
}
