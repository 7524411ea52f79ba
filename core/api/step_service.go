package api

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

// StepManagers reaches the first nodes of running jobs. *dispatch.Dispatch implements it.
type StepManagers interface {
	LiveSteps(ctx context.Context, jobs []*core.Job, finished, batch bool) ([]core.Step, []string, error)
	SignalStep(ctx context.Context, job *core.Job, step core.StepID, signal int32, user string) error
	Assignments(ctx context.Context, jobs []*core.Job) ([]*wire.NodeAssignment, error)
	UsageSeries(ctx context.Context, job *core.Job) (series []*wire.UsageSeries, unreachable []string, err error)
}

// PastSteps has finished steps. *history.History and *postgres.Archive implement it.
type PastSteps interface {
	Steps(ctx context.Context, jobs []core.JobID, from core.StepKey, limit int) (steps []core.Step, more bool, err error)
}

// StepConfig is what the server needs for job steps.
type StepConfig struct {
	Managers StepManagers
	History  PastSteps
	Archive  PastSteps // nil if Config.Archive is
	Ended    func(after history.Mark, limit int) ([]core.StepBatch, history.Mark, error)
}

// noSteps serves a Config without Steps.
type noSteps struct{}

func (noSteps) LiveSteps(context.Context, []*core.Job, bool, bool) ([]core.Step, []string, error) {
	return nil, nil, nil
}

func (noSteps) SignalStep(_ context.Context, job *core.Job, _ core.StepID, _ int32, _ string) error {
	return core.Refuse(core.NotFound, "job_has_no_steps", job.DisplayID())
}

func (noSteps) Assignments(context.Context, []*core.Job) ([]*wire.NodeAssignment, error) {
	return nil, nil
}

func (noSteps) UsageSeries(context.Context, *core.Job) ([]*wire.UsageSeries, []string, error) {
	return nil, nil, nil
}

func (noSteps) Steps(context.Context, []core.JobID, core.StepKey, int) ([]core.Step, bool, error) {
	return nil, false, nil
}

func (noSteps) ended(history.Mark, int) ([]core.StepBatch, history.Mark, error) { return nil, nil, nil }

// signal sends a signal to a step of running jobs, or cancels it. Nothing of it is replicated.
func (s stepService) signal(
	ctx context.Context, id identity, q *wire.SignalStepRequest,
) (*wire.ControlResponse, error) {
	selected, err := s.server.selection(ctx, id, q.GetJobs())
	switch {
	case err != nil:
		return nil, err
	case len(selected.Refs) == 0:
		return nil, core.Refuse(core.Invalid, "step_job_missing")
	case q.GetSignal() < 0 || q.GetSignal() > maxSignal:
		return nil, core.Refuse(core.Invalid, "step_signal_invalid", q.GetSignal(), maxSignal)
	}
	release, err := s.server.limitStepQuery(id)
	if err != nil {
		return nil, err
	}
	defer release()
	var done core.Controlled
	for _, ref := range selected.Refs {
		one := core.JobSelection{Refs: []core.JobRef{ref}, Filter: selected.Filter, Owner: selected.Owner}
		jobs, err := s.server.config.View().Running(one, id.User)
		if core.KindOf(err) == core.Conflict && q.GetSignal() == 0 && s.finished(ref) {
			err = nil // as with cancelling a finished job
		}
		reached := false // a step of a heterogeneous job need not run in all components
		for _, job := range jobs {
			failed := s.server.config.Steps.Managers.SignalStep(ctx, job, core.StepID(q.GetStep()), q.GetSignal(), id.User)
			if failed != nil {
				err = failed
				continue
			}
			done.Changed++
			reached = job.HetLeader() != 0
		}
		if reached && core.KindOf(err) == core.Conflict {
			err = nil
		}
		done.Errors = append(done.Errors, err)
	}
	return s.server.controlResponse(ctx, done), nil
}

func (s stepService) finished(ref core.JobRef) bool {
	jobs, _ := s.server.config.View().Resolve(ref) // none: it was forgotten meanwhile
	return !slices.ContainsFunc(jobs, func(job *core.Job) bool { return job.State == core.JobPending })
}

// ended returns the steps in this controller's history.
func (s stepService) ended(ctx context.Context, q *wire.EndedRequest) (*wire.EndedStepsResponse, error) {
	if access := s.server.jobAccessOf(ctx); access.rules.Spec().Rights.OthersJobs != "" && access.Role < core.RoleOperator {
		return nil, core.Refuse(core.Denied, "step_history_private")
	}
	batches, last, err := s.server.config.Steps.Ended(q.GetAfter(), int(min(q.GetLimit(), maxEnded)))
	if err != nil {
		return nil, err
	}
	answer := &wire.EndedStepsResponse{Last: last}
	for _, batch := range batches {
		answer.Batches = append(answer.Batches, wire.FromStepBatch(batch))
	}
	return answer, nil
}
