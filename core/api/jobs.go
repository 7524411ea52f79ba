package api

import (
	"cmp"
	"context"
	"errors"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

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
	return respond(response, err)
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
		return nil, core.Refuse(core.Invalid, "submissions_too_many", n, rpc.MaxBatch)
	}
	outcomes := make([]*wire.SubmitOutcome, len(q.GetRequests()))
	commands, positions := make([]core.Command, 0, len(outcomes)), make([]int, 0, len(outcomes))
	var loading error // one request waits for the admission rules on behalf of all
	for i, one := range q.GetRequests() {
		if loading != nil {
			outcomes[i] = outcomeOf(nil, loading)
			continue
		}
		command, response, err := s.buildCommandOfBatch(ctx, id, one)
		outcomes[i] = outcomeOf(response, err)
		s.server.auditDenial(id, err)
		if errors.Is(err, activation.ErrLoading) {
			loading = err
		}
		complete := err != nil || one.GetTestOnly() || response.GetDuplicate()
		proposed := len(command.State) > 0
		if !complete && !proposed {
			commands = append(commands, command)
			positions = append(positions, i)
		}
	}
	for n, result := range s.server.config.Replica.ProposeEach(ctx, commands) {
		outcome := outcomes[positions[n]]
		if err, failed := result.(error); failed {
			*outcome = *outcomeOf(nil, err)
			s.server.auditDenial(id, err)
		} else {
			setSubmitted(outcome.GetResponse(), result.(core.Submitted))
		}
	}
	return &wire.SubmitEachResponse{Outcomes: outcomes}, nil
}

// buildCommandOfBatch is buildCommand for one request of a batch, whose panic must not fail the others. It proposes a
// command with state changes itself, because the next request must read them.
func (s jobService) buildCommandOfBatch(ctx context.Context, id identity, q *wire.SubmitRequest) (_ core.SubmitJobs, _ *wire.SubmitResponse, err error) {
	defer (&interceptor{s.server}).recoverPanic(wireconnect.JobServiceSubmitProcedure, &err)
	ctx, transaction := activation.Begin(ctx)
	defer transaction.End()
	command, response, err := s.buildCommand(ctx, id, q)
	command.State = transaction.Changes()
	if err == nil && !q.GetTestOnly() && len(command.State) > 0 {
		response, err = s.proposeSubmission(ctx, command, response)
	}
	return command, response, err
}

// outcomeOf converts one request's response or error to its entry in the response of a batch.
func outcomeOf(response *wire.SubmitResponse, err error) *wire.SubmitOutcome {
	if err != nil {
		err = rpc.FromStatus(rpc.ToStatus(err))
		return &wire.SubmitOutcome{Error: err.Error(), Kind: core.KindOf(err).String(), Coded: wire.FromRefusal(err)}
	}
	return &wire.SubmitOutcome{Response: response}
}

// submit runs on the leader: it builds the command of one request and proposes it.
func (s jobService) submit(ctx context.Context, id identity, q *wire.SubmitRequest) (*wire.SubmitResponse, error) {
	ctx, transaction := activation.Begin(ctx)
	defer transaction.End()
	command, response, err := s.buildCommand(ctx, id, q)
	if err != nil || q.GetTestOnly() || response.GetDuplicate() {
		return response, err
	}
	command.State = transaction.Changes()
	if len(command.State) == 0 {
		transaction.End() // other submissions need not wait for the commit
	}
	return s.proposeSubmission(ctx, command, response)
}

// proposeSubmission writes a command to the log, and adds the new jobs' IDs to its response.
func (s jobService) proposeSubmission(ctx context.Context, command core.SubmitJobs, response *wire.SubmitResponse) (*wire.SubmitResponse, error) {
	result, err := s.server.config.Replica.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	setSubmitted(response, result.(core.Submitted))
	return response, nil
}

// setSubmitted copies the result of SubmitJobs to a response.
func setSubmitted(response *wire.SubmitResponse, submitted core.Submitted) {
	response.Ids, response.Duplicate = rpc.FromJobIDs(submitted.Jobs), submitted.Duplicate
}

// get returns one job or array.
func (s jobService) get(ctx context.Context, q *wire.GetJobRequest) (*wire.GetJobResponse, error) {
	view := s.server.config.View()
	jobs, err := s.server.resolve(ctx, view, wire.ToJobRef(q.GetRef()))
	if q.GetExternal() {
		jobs, err = withExternal(view, wire.ToJobRef(q.GetRef()), jobs, err)
	}
	if err != nil {
		return nil, err
	}
	access := s.server.jobAccessOf(ctx)
	if err := access.checkVisible(jobs); err != nil {
		return nil, err
	}
	order, _ := s.server.order(view)
	answer := &wire.GetJobResponse{Jobs: access.visibleRecords(withPriorities(order, jobs))}
	holder := cmp.Or(view.Job(jobs[0].PayloadID()), jobs[0]) // an array's own record may be forgotten before the others
	if payload := view.Payload(holder.ID); payload != nil && access.owns(jobs[0]) && jobs[0].Imported() == "" {
		answer.Payload = wire.FromPayload(payload)
	}
	return answer, nil
}

// resolve finds a job in the state or, once it was purged from there, in the history.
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
