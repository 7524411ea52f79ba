package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// maxWait bounds one Wait call: a client asks again, perhaps of another controller.
const maxWait = 60 * time.Second

// wait responds when a job has finished.
func (s jobService) wait(ctx context.Context, _ identity, q *wire.WaitRequest) (*wire.WaitResponse, error) {
	if err := s.server.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	if err := s.server.checkRefVisible(ctx, wire.ToJobRef(q.GetRef())); err != nil {
		return nil, err
	}
	limit := min(time.Duration(q.GetTimeoutSeconds())*time.Second, maxWait)
	timed, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	jobs, err := s.server.until(timed, wire.ToJobRef(q.GetRef()), over)
	if timed.Err() != nil && ctx.Err() == nil {
		return &wire.WaitResponse{}, nil
	}
	if err != nil {
		return nil, err
	}
	return &wire.WaitResponse{Done: true, Jobs: s.server.jobAccessOf(ctx).visibleRecords(jobs)}, nil
}

// until follows the view until every record of a job has come so far.
func (s *Server) until(ctx context.Context, ref core.JobRef, reached func(*core.Job) bool) ([]*core.Job, error) {
	for {
		view := s.config.View()
		jobs, err := s.resolve(ctx, view, ref)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(jobs, func(job *core.Job) bool { return !reached(job) }) {
			return jobs, nil
		}
		if err := s.changed(ctx, view); err != nil {
			return nil, err
		}
	}
}

// changed waits for the next view, on a replica that still leads.
func (s *Server) changed(ctx context.Context, view *state.View) error {
	lead := time.NewTicker(time.Second)
	defer lead.Stop()
	for {
		select {
		case <-view.Changed():
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-lead.C:
			if !s.config.Leader().Self {
				return core.Refuse(core.NotLeader, "no_longer_leader", s.config.Name)
			}
		}
	}
}

func over(job *core.Job) bool { return job.State.Terminal() }

func placed(job *core.Job) bool { return job.State != core.JobPending }

// logs streams a job's output.
func (s jobService) logs(ctx context.Context, q *wire.LogsRequest, stream *connect.ServerStream[wire.LogsResponse]) error {
	ref := wire.ToJobRef(q.GetRef())
	job, err := s.server.oneJob(ctx, s.server.config.View(), ref)
	if err == nil {
		err = s.server.jobAccessOf(ctx).checkOutputAccess(job)
	}
	if err == nil && q.GetOnlyAttempt() > 0 {
		job, err = s.server.attemptOutput(ctx, job, q.GetOnlyAttempt())
	}
	if err == nil && q.GetFollow() && job.State == core.JobPending {
		if _, err = s.server.until(ctx, core.JobRef{ID: job.ID}, placed); err == nil {
			job, err = s.server.oneJob(ctx, s.server.config.View(), ref)
		}
	}
	switch {
	case err != nil:
		return err
	case job.Imported() != "":
		return core.Refuse(core.NotFound, "output_of_imported_job", job.DisplayID(), job.Spec.WorkDir)
	case len(job.Placements) == 0 && job.State.Terminal() && q.GetFollow():
		return nil // cancelled before it ran: there is nothing to follow
	case len(job.Placements) == 0:
		return core.Refuse(core.Conflict, "output_not_started", job.DisplayID(), job.State, job.Reason)
	}
	release, err := s.server.limitReader(callerOf(ctx), job)
	if err != nil {
		return err
	}
	q.SetAttempt(job.Attempt)
	err = s.readOutputs(ctx, job, proto.CloneOf(q), func(chunk *wire.LogsResponse) error {
		q.Advance(chunk)
		return stream.Send(chunk)
	})
	release()
	if !q.GetFollow() || q.GetOnlyAttempt() > 0 || (err != nil && core.KindOf(err) != core.NotFound) {
		return err
	}
	again, unknown := s.server.requeued(ctx, job)
	if again {
		return s.logs(ctx, q, stream)
	}
	return cmp.Or(unknown, err)
}

// reportDelay is how long after the end of its output an attempt's end may take to be committed.
const reportDelay = 5 * time.Second

// requeued reports whether an attempt whose output has ended is followed by another. After an error, the next leader
// knows.
func (s *Server) requeued(ctx context.Context, attempt *core.Job) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, reportDelay)
	defer cancel()
	for {
		view := s.config.View()
		switch job := view.Job(attempt.ID); {
		case job == nil:
			return false, nil
		case job.State == core.JobPending || job.Attempt != attempt.Attempt:
			return true, nil
		case job.State.Terminal():
			return false, nil
		}
		if err := s.changed(ctx, view); errors.Is(err, context.DeadlineExceeded) {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
}

// readOutputs merges the job's two streams, or sends the one asked for.
func (s jobService) readOutputs(ctx context.Context, job *core.Job, q *wire.LogsRequest, send func(*wire.LogsResponse) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var sending sync.Mutex
	wanted := []wire.OutputStream{q.GetStream()}
	if q.GetStream() == wire.OutputStream_OUTPUT_STREAM_UNSPECIFIED {
		wanted = []wire.OutputStream{wire.OutputStream_OUTPUT_STREAM_STDOUT}
		if !job.Spec.SharesOutput() {
			wanted = append(wanted, wire.OutputStream_OUTPUT_STREAM_STDERR)
		}
	}
	var readers errgroup.Group
	notStored := make([]error, len(wanted)) // reported last, because clients take it as harmless
	for i, which := range wanted {
		offset := q.GetStdoutOffset()
		if which == wire.OutputStream_OUTPUT_STREAM_STDERR {
			offset = q.GetStderrOffset()
		}
		readers.Go(func() error {
			err := s.server.config.Agents.ReadOutput(s.server.readingAs(ctx, job), job, which, offset, q.GetFollow(), func(chunk *wire.OutputChunk) error {
				sending.Lock()
				defer sending.Unlock()
				if err := send(&wire.LogsResponse{Stream: which, Data: chunk.GetData(), Offset: chunk.GetOffset(), Attempt: job.Attempt}); err != nil {
					cancel(err)
				}
				return context.Cause(ctx)
			})
			if wire.IsNotStored(err) {
				notStored[i], err = err, nil
			}
			return err
		})
	}
	if err := readers.Wait(); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return cmp.Or(notStored...)
}

// oneJob returns the single record that has an output of its own. Of a heterogeneous job it is the leader.
func (s *Server) oneJob(ctx context.Context, view *state.View, ref core.JobRef) (*core.Job, error) {
	jobs, err := s.resolve(ctx, view, ref)
	if err != nil {
		return nil, err
	}
	if len(jobs) > 1 && jobs[0].HetLeader() == 0 || jobs[0].ArrayMaster() {
		return nil, core.Refuse(core.Invalid, "array_needs_element", ref.ID, ref.ID, jobs[0].FirstIndex())
	}
	if jobs[0].Spec.On().HetOffset > 0 {
		return s.oneJob(ctx, view, core.JobRef{ID: jobs[0].HetLeader()})
	}
	return jobs[0], nil
}
