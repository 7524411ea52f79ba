package api

import (
	"cmp"
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/admit"
	"github.com/rowelhq/rowel/core/wire"
)

// queueImportService answers rowel.v1.QueueImportService; see core/wire/queue_import.proto for the contract.
type queueImportService struct {
	server *Server
	lease  *importLease
}

// importLease keeps one import from releasing a job in the other system while a second one adopts it.
type importLease struct {
	mu      sync.Mutex
	holder  string    // guarded by mu
	expires time.Time // likewise
}

const importLeaseLife = 2 * time.Minute

// list returns a page of the other system's jobs.
func (s queueImportService) list(ctx context.Context, _ identity, q *wire.ListExternalJobsRequest) (*wire.ListExternalJobsResponse, error) {
	// An import releases the jobs that are not listed as adopted, so earlier requests must have taken effect.
	if err := s.server.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	view, size := s.server.config.View(), 0
	answer := &wire.ListExternalJobsResponse{
		Skipped: wire.FromIDRanges(view.SkippedIDs()), Lease: wire.FromImportLease(view.ImportLease()), Leases: true,
	}
	for x := range view.ExternalJobs(core.JobID(q.GetFrom())) {
		if size > rpc.MaxMessageBytes/4 {
			answer.Next = uint64(x.ID)
			break
		}
		message := wire.FromExternalJob(x)
		answer.Jobs = append(answer.Jobs, message)
		size += proto.Size(message)
	}
	return answer, nil
}

// lock changes the lease.
func (s queueImportService) lock(ctx context.Context, id identity, q *wire.LockImportRequest) (*wire.LockImportResponse, error) {
	return s.lease.lock(ctx, id, q)
}

func (l *importLease) lock(_ context.Context, _ identity, q *wire.LockImportRequest) (*wire.LockImportResponse, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holder == "" || l.holder == q.GetHolder() || l.holder == q.GetReplaces() || time.Now().After(l.expires) {
		l.holder, l.expires = q.GetHolder(), time.Now().Add(importLeaseLife)
	}
	return &wire.LockImportResponse{Holder: l.holder}, nil
}

// test tries a command on the present state.
func (s queueImportService) test(ctx context.Context, id identity, q *wire.MoveJobsRequest) (*wire.ControlResponse, error) {
	d := commandBuilder{s.server, s.server.config.View(), id}
	command, refusals, err := d.draftMove(q)
	if err != nil {
		return nil, err
	}
	done := d.view.TryMove(command, time.Now())
	for i, refusal := range refusals {
		done.Errors[i] = cmp.Or(refusal, done.Errors[i])
	}
	return s.server.controlResponse(ctx, done), nil
}

// move proposes a command.
func (s queueImportService) move(ctx context.Context, id identity, q *wire.MoveJobsRequest) (*wire.ControlResponse, error) {
	command, refusals, err := commandBuilder{s.server, s.server.config.View(), id}.draftMove(q)
	if err = cmp.Or(err, cmp.Or(refusals...)); err != nil {
		return nil, err
	}
	result, err := s.server.config.Replica.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	return s.server.controlResponse(ctx, result.(core.Controlled)), nil
}

// draftMove returns the command of a request, and for each adoption the refusal of the checks that precede Apply, or nil.
func (d commandBuilder) draftMove(q *wire.MoveJobsRequest) (command core.MoveJobs, refusals []error, err error) {
	if command, err = wire.ToMoveJobs(q.GetJobs()); err != nil {
		return command, nil, core.Refuse(core.Invalid, "in_request", 1, err)
	}
	var all core.SubmitJobs
	for _, adoption := range command.Adopt {
		all.Jobs = append(all.Jobs, adoption.Parts...)
	}
	if n := len(all.Jobs) + len(command.Report) + len(command.Return); n > core.MaxSubmissions {
		return command, nil, core.Refuse(core.Invalid, "submissions_too_many", n, core.MaxSubmissions)
	}
	if err := d.view.CheckCost(all); err != nil {
		return command, nil, err
	}
	options := q.GetOptions()
	for _, adoption := range command.Adopt {
		refusal := d.server.config.Admit()
		for i := range adoption.Parts {
			if len(options) > 0 {
				adoption.Parts[i].Options = append([]string{}, options[0].GetNames()...)
				options = options[1:]
			}
			refusal = cmp.Or(refusal, d.draftAdopted(&adoption.Parts[i]))
		}
		refusals = append(refusals, refusal)
	}
	return command, refusals, nil
}

// draftAdopted completes a job that another system has admitted. Admission rules would amend it a second time, so they
// do not see it. It may wait for nodes that have not moved yet.
func (d commandBuilder) draftAdopted(job *core.Submission) error {
	spec, rules := &job.Spec, d.view.Rules()
	if !d.caller.SubmitsForAnyone { // an admin must not become root
		owner := core.JobSpec{User: spec.User}
		if err := d.server.setDelegatedOwner(d.caller, &owner); err != nil {
			return err
		}
		member, err := d.server.inOwnGroup(spec)
		if owner.UID != spec.UID || owner.GID != spec.GID && !member {
			return cmp.Or(err, core.Refuse(core.Denied, "adopted_owner_differs", spec.User, spec.UID, spec.GID))
		}
	}
	if err := d.normalizeJob(job); err != nil {
		return err
	}
	rules.Assign(spec)
	rules.ApplyDefaults(job)
	return cmp.Or(checkRecipients(spec), admit.CheckShards(d.view, spec), d.checkHints(spec), checkScriptSize(job, d.server.config.MaxScriptBytes))
}
