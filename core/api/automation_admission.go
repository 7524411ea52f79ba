package api

import (
	"cmp"
	"context"
	"errors"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/state"
)

// ActionAdmission passes the updates and submissions of one call of an automation through the checks and the admission
// rules that an operator's pass. It holds the lock of updates until End.
type ActionAdmission struct {
	transaction *activation.Transaction
	server      *Server
	admit       func(view *state.View, id identity, a *core.Action) error
}

// BeginAdmission starts an ActionAdmission, which lasts at most as long as ctx.
func (s *Server) BeginAdmission(ctx context.Context) (*ActionAdmission, error) {
	if err := s.lockUpdates(ctx); err != nil {
		return nil, err
	}
	ctx, transaction := activation.Begin(ctx)
	return &ActionAdmission{transaction, s, func(view *state.View, id identity, a *core.Action) error {
		if a.Submit != nil {
			return commandBuilder{s, view, id}.admitSubmitAction(ctx, a.Submit)
		}
		return s.admitUpdateAction(ctx, id, view, a.Update)
	}}, nil
}

// Admit validates and amends a.Update or a.Submit. An error means that the rules cannot be called yet.
func (m *ActionAdmission) Admit(view *state.View, user string, a *core.Action) (refusal, err error) {
	refusal = m.admit(view, identity{User: user, UID: noID, GID: noID, Role: core.RoleAdmin}, a)
	if errors.Is(refusal, activation.ErrLoading) {
		return nil, refusal
	}
	return refusal, nil
}

// Changes returns what the rules have written to their state so far.
func (m *ActionAdmission) Changes() []core.StateChange { return m.transaction.Changes() }

// End lets other updates and submissions continue.
func (m *ActionAdmission) End() {
	m.transaction.End()
	<-m.server.updates
}

func (d commandBuilder) admitSubmitAction(ctx context.Context, job *core.Submission) error {
	s := d.server
	if job.Spec.UID == core.DelegatedUID {
		if found := s.accountNamed(job.Spec.User); found.uid == noID && !found.unverified {
			return core.Refuse(core.Denied, "user_unknown", job.Spec.User, s.config.Name)
		}
		if err := s.setDelegatedOwner(d.caller, &job.Spec); err != nil {
			return err
		}
	}
	if err := cmp.Or(s.config.Admit(), s.checkGroups(d.view, &job.Spec)); err != nil {
		return err
	}
	d.normalizeJob(job)
	if err := d.validate(core.SubmitJobs{Jobs: []core.Submission{*job}}); err != nil {
		return err
	}
	if _, err := d.admitJob(ctx, job); err != nil || s.config.CheckQueue == nil {
		return err
	}
	return s.config.CheckQueue(d.view, job)
}

func (s *Server) admitUpdateAction(ctx context.Context, id identity, view *state.View, update *core.UpdateJobs) error {
	resolveNames(view.Rules(), &update.Changes)
	previews, err := view.PreviewUpdate(*update)
	if err != nil {
		return err
	}
	if *update, _, err = s.admitUpdate(ctx, id, view, *update, &previews[0]); err != nil {
		return err
	}
	_, err = s.checkRunning(view, update, &previews[0])
	return err
}
