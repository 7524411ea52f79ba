package client

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// Wait blocks until every record that ref names has finished, and returns them. It continues across leader changes.
func (c *Client) Wait(ctx context.Context, ref core.JobRef) ([]*core.Job, error) {
	request := &wire.WaitRequest{Ref: wire.FromJobRef(ref), TimeoutSeconds: 30}
	for watch := (jobWatch{client: c, ref: ref}); ; {
		response, err := callJobWait(ctx, c, request)
		switch {
		case err == nil && response.GetDone():
			return toJobs(response.GetJobs())
		case err != nil && !watch.resumes(ctx, err):
			return nil, err
		}
	}
}

// Logs passes a job's output to each as it arrives. With follow it continues until the job has finished, also with the
// attempt after a requeue. A leader change or an agent's restart neither loses nor repeats output. An error from each
// ends the call and is returned. Any other error means that the output is incomplete.
func (c *Client) Logs(ctx context.Context, ref core.JobRef, which wire.OutputStream, follow bool, each func(wire.OutputStream, []byte) error) error {
	return c.logs(ctx, &wire.LogsRequest{Ref: wire.FromJobRef(ref), Follow: follow, Stream: which}, each)
}

// AttemptLogs is Logs for one attempt of a job that was requeued. The first attempt is 1.
func (c *Client) AttemptLogs(
	ctx context.Context, ref core.JobRef, attempt uint32, which wire.OutputStream, each func(wire.OutputStream, []byte) error,
) error {
	return c.logs(ctx, &wire.LogsRequest{Ref: wire.FromJobRef(ref), OnlyAttempt: attempt, Stream: which}, each)
}

func (c *Client) logs(ctx context.Context, request *wire.LogsRequest, each func(wire.OutputStream, []byte) error) error {
	ref, follow := wire.ToJobRef(request.GetRef()), request.GetFollow()
	var callbackErr error // never retried
	for watch := (jobWatch{client: c, ref: ref}); ; {
		progressed := false
		err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
			return receive(ctx, e.JobService().Logs, request, func(chunk *wire.LogsResponse) bool {
				if only := request.GetOnlyAttempt(); only > 0 && chunk.GetAttempt() != only {
					callbackErr = core.Errorf(core.Conflict, "the leader cannot send the output of attempt %d: upgrade it", only)
					return false
				}
				if callbackErr = each(chunk.GetStream(), chunk.GetData()); callbackErr != nil {
					return false
				}
				request.Advance(chunk)
				progressed = true
				return true
			})
		})
		switch {
		case callbackErr != nil:
			return callbackErr
		case err == nil || ctx.Err() != nil:
			return err
		case progressed && (isOutage(err) || core.KindOf(err) == core.Internal): // the stream of a paused reader is reset
		case follow && watch.resumes(ctx, err):
		default:
			return err
		}
	}
}

func isOutage(err error) bool {
	return core.KindOf(err) == core.Unavailable || core.KindOf(err) == core.Unknown
}

// jobWatch decides whether a call that lasts as long as a job is repeated. Such a call may have used up the retry
// timeout while it worked.
type jobWatch struct {
	client   *Client
	ref      core.JobRef
	finished bool // the job was seen to be over, and the call repeated once more
}

// resumes reports whether to repeat a call that has failed: after the rate limit, or after an outage if the cluster
// answers again.
func (w *jobWatch) resumes(ctx context.Context, err error) bool {
	if isOutage(err) && !w.finished {
		var jobs []*core.Job
		if jobs, _, err = w.client.Job(ctx, w.ref, false); err == nil {
			w.finished = !slices.ContainsFunc(jobs, func(j *core.Job) bool { return !j.State.Terminal() })
			return retry.Sleep(ctx, maxRetryDelay)
		}
	}
	return core.CodeOf(err) == core.CodeRateLimit && retry.Sleep(ctx, time.Second)
}
