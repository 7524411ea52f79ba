package api

import (
	"context"
	"strings"
	"unicode"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// maxNoticeBytes bounds the message of Notify.
const maxNoticeBytes = 4096

// LiveJobs reaches the processes of jobs. *dispatch.Dispatch implements it.
type LiveJobs interface {
	Notify(ctx context.Context, job *core.Job, message string) error
	SetStepTimeLimit(ctx context.Context, job *core.Job, limit *wire.StepTimeLimit) error
}

// notify succeeds if any element of an array gets the message.
func (s liveJobService) notify(ctx context.Context, id identity, q *wire.NotifyJobRequest) (*wire.ControlResponse, error) {
	message := strings.Join(strings.FieldsFunc(q.GetMessage(), unicode.IsControl), " ") // it reaches a terminal
	ref := wire.ToJobRef(q.GetRef())
	if job := s.server.config.View().Job(ref.ID); job != nil && job.HetLeader() == ref.ID && ref.Offset == nil {
		ref.Offset = new(uint32(0)) // only the leader has a script or a client
	}
	return s.forEach(id, ref, func(job *core.Job) error {
		if message == "" || len(message) > maxNoticeBytes {
			return core.Refuse(core.Invalid, "notice_size_invalid", len(message), maxNoticeBytes)
		}
		return s.server.config.LiveJobs.Notify(ctx, job, message)
	})
}

// setStepTimeLimit replaces the time limit of a running step. The job's own limit still applies, so its user may raise it.
func (s liveJobService) setStepTimeLimit(
	ctx context.Context, id identity, q *wire.SetStepTimeLimitRequest,
) (*wire.ControlResponse, error) {
	ref := wire.ToJobRef(q.GetRef())
	return s.forEach(id, ref, func(job *core.Job) error {
		if q.GetLimit() == nil {
			return core.Refuse(core.Invalid, "step_time_limit_missing")
		}
		if !job.State.Allocated() {
			return core.Refuse(core.Conflict, "job_not_running", ref)
		}
		return s.server.config.LiveJobs.SetStepTimeLimit(ctx, job, q.GetLimit())
	})
}

// forEach calls act for the unfinished jobs of a reference, if the caller may signal them. It fails if no call succeeds.
func (s liveJobService) forEach(id identity, ref core.JobRef, act func(*core.Job) error) (*wire.ControlResponse, error) {
	view, selected := s.server.config.View(), core.JobSelection{Refs: []core.JobRef{ref}}
	if id.Role < core.RoleOperator {
		selected.Owner = &id.UID
	}
	jobs, err := view.Running(selected, id.User)
	if core.KindOf(err) == core.Conflict { // permitted, but none runs
		jobs, err = view.Resolve(ref)
	}
	if err != nil {
		return nil, err
	}
	if s.server.config.LiveJobs == nil {
		return nil, core.Refuse(core.Conflict, "no_agents", ref)
	}
	release, err := s.server.limitStepQuery(id)
	if err != nil {
		return nil, err
	}
	defer release()
	answer, err := &wire.ControlResponse{}, core.Refuse(core.Conflict, "job_finished", ref)
	for _, job := range jobs {
		if job.State.Terminal() {
			continue
		}
		if err = act(job); err != nil {
			answer.Notes = append(answer.Notes, err.Error())
		} else {
			answer.Changed++
		}
	}
	if answer.GetChanged() == 0 {
		return nil, err
	}
	return answer, nil
}
