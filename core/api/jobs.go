package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// jobService answers rowel.v1.JobService; see core/wire/api.proto for the contract.
type jobService struct{ server *Server }

// Submit queues jobs.
func (s jobService) Submit(ctx context.Context, request *connect.Request[wire.SubmitRequest]) (*connect.Response[wire.SubmitResponse], error) {
	var response *wire.SubmitResponse
	request.Msg.RequestKey = cmp.Or(request.Msg.GetRequestKey(), submissionKey(callerOf(ctx), 0))
	leader, err := leaderConn(s.server, request.Header())
	if leader != nil {
		response, err = s.server.forwardSubmission(ctx, request.Msg)
	} else if err == nil {
		response, err = s.submit(ctx, callerOf(ctx), request.Msg)
	}
	if err != nil {
		return nil, err
	}
	return connect.NewResponse(response), nil
}

// SubmitEach queues the jobs of several requests.
func (s jobService) SubmitEach(ctx context.Context, request *connect.Request[wire.SubmitEachRequest]) (*connect.Response[wire.SubmitEachResponse], error) {
	for i, one := range request.Msg.GetRequests() {
		one.RequestKey = cmp.Or(one.GetRequestKey(), submissionKey(callerOf(ctx), i))
	}
	return onLeader(ctx, s.server, request, wireconnect.JobServiceClient.SubmitEach, s.submitEach)
}

func (s jobService) submitEach(ctx context.Context, id identity, q *wire.SubmitEachRequest) (*wire.SubmitEachResponse, error) {
	if n := len(q.GetRequests()); n > rpc.MaxBatch {
		return nil, core.Errorf(core.Invalid, "too many submissions in one request: %d, the limit is %d", n, rpc.MaxBatch)
	}
	outcomes := make([]*wire.SubmitOutcome, len(q.GetRequests()))
	commands, drafted := make([]core.Command, 0, len(outcomes)), make([]int, 0, len(outcomes))
	var loading error // one request waits for the admission rules on behalf of all
	for i, one := range q.GetRequests() {
		if loading != nil {
			outcomes[i] = outcomeOf(nil, loading)
			continue
		}
		command, response, err := s.draftSafely(ctx, id, one)
		outcomes[i] = outcomeOf(response, err)
		if s.server.denied(id, err); errors.Is(err, activation.ErrLoading) {
			loading = err
		}
		if err == nil && !one.GetTestOnly() && !response.GetDuplicate() && len(command.State) == 0 {
			commands, drafted = append(commands, command), append(drafted, i)
		}
	}
	for n, result := range s.server.config.Replica.ProposeEach(ctx, commands) {
		outcome := outcomes[drafted[n]]
		if err, failed := result.(error); failed {
			*outcome = *outcomeOf(nil, err)
			s.server.denied(id, err)
		} else {
			accept(outcome.GetResponse(), result.(core.Submitted))
		}
	}
	return &wire.SubmitEachResponse{Outcomes: outcomes}, nil
}

// draftSafely is draft for one of several requests, of which none must be the others' end.
// A command with state changes is proposed here, because the next request must read them.
func (s jobService) draftSafely(ctx context.Context, id identity, q *wire.SubmitRequest) (_ core.SubmitJobs, _ *wire.SubmitResponse, err error) {
	defer (&guard{s.server}).recover(wireconnect.JobServiceSubmitProcedure, &err)
	ctx, transaction := activation.Begin(ctx)
	defer transaction.End()
	command, response, err := s.draft(ctx, id, q)
	if command.State = transaction.Changes(); err == nil && !q.GetTestOnly() && len(command.State) > 0 {
		response, err = s.enqueue(ctx, command, response)
	}
	return command, response, err
}

// outcomeOf gives an answer, or an error, its place beside those of others.
func outcomeOf(response *wire.SubmitResponse, err error) *wire.SubmitOutcome {
	if err != nil {
		err = rpc.FromStatus(rpc.ToStatus(err))
		return &wire.SubmitOutcome{Error: err.Error(), Kind: core.KindOf(err).String()}
	}
	return &wire.SubmitOutcome{Response: response}
}

func (s jobService) submit(ctx context.Context, id identity, q *wire.SubmitRequest) (*wire.SubmitResponse, error) {
	ctx, transaction := activation.Begin(ctx)
	defer transaction.End()
	command, response, err := s.draft(ctx, id, q)
	if err != nil || q.GetTestOnly() || response.GetDuplicate() {
		return response, err
	}
	if command.State = transaction.Changes(); len(command.State) == 0 {
		transaction.End() // other submissions need not wait for the commit
	}
	return s.enqueue(ctx, command, response)
}

// enqueue proposes a drafted command and completes its response.
func (s jobService) enqueue(ctx context.Context, command core.SubmitJobs, response *wire.SubmitResponse) (*wire.SubmitResponse, error) {
	result, err := s.server.config.Replica.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	accept(response, result.(core.Submitted))
	return response, nil
}

// accept notes in an answer what became of the jobs.
func accept(response *wire.SubmitResponse, submitted core.Submitted) {
	response.Ids, response.Duplicate = rpc.FromJobIDs(submitted.Jobs), submitted.Duplicate
}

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

// Get returns one job or array.
func (s jobService) Get(ctx context.Context, request *connect.Request[wire.GetJobRequest]) (*connect.Response[wire.GetJobResponse], error) {
	return read(ctx, s.server, request.Msg.GetStale(), request, wireconnect.JobServiceClient.Get, s.get)
}

func (s jobService) get(ctx context.Context, q *wire.GetJobRequest) (*wire.GetJobResponse, error) {
	view := s.server.config.View()
	jobs, err := s.server.resolve(ctx, view, wire.ToJobRef(q.GetRef()))
	if err != nil {
		return nil, err
	}
	sight := s.server.sightOf(ctx)
	if err := sight.look(jobs); err != nil {
		return nil, err
	}
	answer := &wire.GetJobResponse{Jobs: sight.show(weighed(view.Priorities(time.Now()), jobs))}
	if payload := view.Payload(jobs[0].PayloadID()); payload != nil && sight.owns(jobs[0]) {
		answer.Payload = wire.FromPayload(payload)
	}
	return answer, nil
}

// resolve finds a job in the state or, once that has forgotten it, in the history.
func (s *Server) resolve(ctx context.Context, view *state.View, ref core.JobRef) ([]*core.Job, error) {
	jobs, err := view.Resolve(ref)
	if core.KindOf(err) != core.NotFound {
		return jobs, err
	}
	past, pastErr := s.inHistory(ctx, ref)
	if pastErr != nil {
		return nil, pastErr
	}
	if len(past) == 0 {
		return nil, err
	}
	return past, nil
}
