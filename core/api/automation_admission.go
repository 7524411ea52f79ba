package api

import (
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

// PrepareAdmission looks up the owners of the jobs that an automation's actions name, before BeginAdmission takes the
// lock of updates. A new job has the UID core.DelegatedUID.
func (s *Server) PrepareAdmission(ctx context.Context, jobs []*core.JobSpec) {
	var owned []*core.JobSpec
	for _, job := range jobs {
		if job.UID == core.DelegatedUID && ctx.Err() == nil {
			found := s.accountNamed(job.User)
			job = &core.JobSpec{User: job.User, UID: found.uid, GID: found.gid}
		}
		if job.UID != noID {
			owned = append(owned, job)
		}
	}
	s.lookUpOwners(ctx, s.config.View(), owned, func(view *state.View, job *core.JobSpec) error {
		if _, err := s.groupsAtSubmission(view, job); err != nil {
			return err
		}
		return s.checkGroupsOfAction(view, job)
	})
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

// Admit validates and amends a.Update or a.Submit. An error is temporary, and the action must be tried again.
func (m *ActionAdmission) Admit(view *state.View, user string, a *core.Action) (refusal, err error) {
	refusal = m.admit(view, identity{User: user, UID: noID, GID: noID, Role: core.RoleAdmin}, a)
	if isTemporary(refusal) {
		return nil, refusal
	}
	return refusal, nil
}

// outage marks an error that concerns the controller and not the action, whatever its kind is.
type outage struct{ error }

func (o outage) Unwrap() error { return o.error }

func isTemporary(err error) bool {
	switch core.KindOf(err) {
	case core.Unavailable, core.NotLeader, core.Unknown:
		return true
	}
	return errors.As(err, new(outage)) || errors.Is(err, activation.ErrLoading)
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
		if err := s.checkUserOfAction(d.view, job.Spec.User); err != nil {
			return err
		}
		if err := s.setDelegatedOwner(d.caller, &job.Spec); err != nil {
			return err
		}
	}
	if err := s.config.Admit(); err != nil {
		return outage{err}
	}
	if err := s.checkGroupsOfAction(d.view, &job.Spec); err != nil {
		return err
	}
	if err := d.normalizeJob(job); err != nil {
		if _, lookupErr := s.config.Names.GroupIDs(job.Spec.UID); lookupErr != nil && !mayRecover(lookupErr) {
			return core.Refuse(core.Denied, "user_unknown", job.Spec.User, s.config.Name) // deleted, so no action waits
		}
		return err
	}
	if err := d.validate(core.SubmitJobs{Jobs: []core.Submission{*job}}); err != nil {
		return err
	}
	if _, err := d.admitJob(ctx, job); err != nil || s.config.CheckQueue == nil {
		return err
	}
	return s.config.CheckQueue(d.view, job)
}

// checkUserOfAction returns an error unless an automation's new job has a user with an account. For a user whom the
// cluster knows, that is temporary at first.
func (s *Server) checkUserOfAction(view *state.View, name string) error {
	found := s.accountNamed(name)
	if found.uid != noID && !found.unverified {
		return nil
	}
	_, err := s.config.Names.User(name)
	mayExist := found.unverified || view.Rules().User(name) != nil
	if mayExist && mayRecover(err) {
		return s.accountUnavailable(name)
	}
	return core.Refuse(core.Denied, "user_unknown", name, s.config.Name)
}

// keepsAdmission reports whether an update only sets the begin time of a job whose groups the rules cannot have now. The
// job then gets nothing that they have not admitted, and one user's lookup does not stop everybody's recurring jobs.
func (s *Server) keepsAdmission(view *state.View, update *core.UpdateJobs, preview *state.UpdatePreview) bool {
	setsOnlyBegin := update.Changes == core.JobChanges{Begin: update.Changes.Begin}
	if !setsOnlyBegin || preview.Err != nil || len(preview.Jobs) == 0 || !s.config.Plugins.ReadsGroups() {
		return false
	}
	job := preview.Jobs[0].Spec
	groups, err := s.config.Names.GroupIDs(job.UID)
	isMissing := (groups == nil && err != nil) || s.vanishedGroup(view, job) != nil // also beyond outageLimit
	return isMissing || s.checkGroupsOfAction(view, job) != nil
}

func (s *Server) admitUpdateAction(ctx context.Context, id identity, view *state.View, update *core.UpdateJobs) error {
	resolveNames(view.Rules(), &update.Changes)
	previews, err := view.PreviewUpdate(*update)
	if err != nil {
		return err
	}
	if s.keepsAdmission(view, update, &previews[0]) {
		return nil
	}
	checkGroups := s.checkGroupsForRules
	if movesJob(&update.Changes) {
		checkGroups = s.checkGroupsOfAction
	}
	if *update, _, err = s.admitUpdate(ctx, id, view, *update, &previews[0], checkGroups); err != nil {
		return err
	}
	_, err = s.checkRunning(view, update, &previews[0])
	return err
}
