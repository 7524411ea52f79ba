package api

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// draft returns the command that a request comes to, and the answer but for what becomes of the
// jobs. A request that is only a test, or a repeat, has its whole answer, and is not to be proposed.
func (s jobService) draft(ctx context.Context, id identity, q *wire.SubmitRequest) (command core.SubmitJobs, _ *wire.SubmitResponse, err error) {
	if jobs := s.server.config.View().SubmittedWith(q.GetRequestKey()); jobs != nil && !q.GetTestOnly() {
		return command, &wire.SubmitResponse{Ids: rpc.FromJobIDs(jobs), Duplicate: true}, nil // a check below may fail by now
	}
	if err := s.server.config.Admit(); err != nil {
		return command, nil, err
	}
	if command.RequestKey = q.GetRequestKey(); command.RequestKey == "" {
		command.RequestKey = NewRequestKey()
	}
	var unsent []string
	for i, submission := range q.GetJobs() {
		job, err := wire.ToSubmission(submission)
		if err != nil {
			return command, nil, core.Errorf(core.Invalid, "job %d of the request: %w", i+1, err)
		}
		if i < len(q.GetOptions()) {
			job.Options = append([]string{}, q.GetOptions()[i].GetNames()...)
		}
		if err := s.server.sign(id, &job.Spec); err != nil {
			return command, nil, err
		}
		if job.Spec.On().MailOn != "" {
			if _, err := job.Spec.Recipients(); err != nil {
				return command, nil, err
			}
			if !s.server.config.SendsMail {
				unsent = []string{"no mail will be sent: mail.program is not set on the controllers"}
			}
		}
		if err := checkDeadline(&job.Spec, time.Now()); err != nil {
			return command, nil, err
		}
		if err := checkShards(s.server.config.View(), &job.Spec); err != nil {
			return command, nil, err
		}
		if job.Spec.On().Priority > 0 && id.Role < core.RoleOperator {
			return command, nil, core.Errorf(core.Denied, "permission denied: setting a job's priority requires the operator role; use --nice to lower it")
		}
		if job.Spec.On().AdminComment != "" {
			return command, nil, errAdminComment
		}
		s.server.config.View().Rules().FoldNames(&job.Spec.Account, &job.Spec.QOS)
		job.Spec.SetOmitted(0) // a client must not hide a second request from the admission rules
		noteAllMemory(&job)
		if job.Spec.On().MemPerGPU > 0 && job.Spec.PerNode(1).MemoryMiB == 0 {
			job.Spec.Terms.MemPerGPU = 0 // without GPUs it would mean unlimited memory, in place of the partition's default
		}
		if s.server.config.View().Rules().Spec().Slurm.Strict {
			preferMostNodes(&job)
		}
		if s.server.config.View().Level() < levelOfCPULayout {
			restrictToPlainCores(&job.Spec)
		}
		if size := len(job.Payload.Script); size > s.server.config.MaxScriptBytes {
			return command, nil, core.Errorf(core.Exhausted, "script too large: %d bytes, the limit is %d; move data into files", size, s.server.config.MaxScriptBytes)
		}
		command.Jobs = append(command.Jobs, job)
	}
	if err := s.server.config.View().CheckCost(command); err != nil { // admission expands node lists too
		return command, nil, err
	}
	notes, err := s.server.askRules(ctx, id, &command)
	if err != nil {
		return command, nil, err
	}
	if q.GetTestOnly() {
		forecast, err := s.server.foretell(command.Jobs)
		return command, &wire.SubmitResponse{Notes: notes, Forecast: forecast}, err
	}
	return command, &wire.SubmitResponse{Notes: append(notes, unsent...)}, nil
}

// foretell says when a job would start that is not to be queued.
func (s *Server) foretell(jobs []core.Submission) (*wire.ExplainResponse, error) {
	if len(jobs) != 1 {
		return nil, core.Errorf(core.Invalid, "only one job can be tested at a time, not %d", len(jobs))
	}
	job, err := s.config.View().TrySubmit(jobs[0], time.Now())
	if err != nil {
		return nil, err
	}
	forecast := s.config.Forecast.Foresee(job)
	return wire.FromExplanation(&forecast), nil
}

// askRules lets the admission rules judge and change the jobs of a request. A retry of
// one that was accepted is not judged again.
func (s *Server) askRules(ctx context.Context, id identity, command *core.SubmitJobs) (notes []string, err error) {
	if s.config.View().Requested(command.RequestKey) {
		return nil, nil
	}
	for i := range command.Jobs {
		job := &command.Jobs[i]
		user := job.Spec.User
		if job.Spec.UID == id.UID {
			user = id.User // whatever the job says
		}
		said, err := s.config.Plugins.Admit(ctx, user, job)
		if view := s.config.View(); err == nil {
			view.Rules().Assign(&job.Spec)
			view.Rules().ApplyDefaults(job)
			err = view.Rules().CheckAllocation(job.Spec, view.Nodes())
			if err == nil {
				said, err = checkFeasible(view, &job.Spec, said)
			}
		}
		if err != nil && len(command.Jobs) > 1 {
			return nil, core.Errorf(core.KindOf(err), "job %d of the request: %w", i+1, err)
		}
		if err != nil {
			return nil, err
		}
		notes = append(notes, said...)
	}
	slices.Sort(notes)
	return slices.Compact(notes), nil
}
