package api

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/internal/admit"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

var errAdminComment = core.Refuse(core.Denied, "admin_comment_denied")

// updateBatch is one command for consecutive references that admission rules amended alike.
type updateBatch struct {
	command   core.UpdateJobs
	positions []int // of its references among the previews
}

// update calls the admission rules for each job as the update would leave it, and applies what they accept. Updates run
// one at a time: two that pass separately, a longer time and another partition, may not pass together.
func (s *Server) update(ctx context.Context, id identity, asked core.UpdateJobs) (*wire.ControlResponse, error) {
	s.prepareUpdate(ctx, asked)
	if err := s.lockUpdates(ctx); err != nil {
		return nil, err
	}
	defer func() { <-s.updates }()
	ctx, finish := s.updatesLoop.Request(ctx)
	defer finish()
	if err := s.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	if done, found, err := writeOf(ctx).repeated(asked); found { // the jobs may have started since
		return s.controlResponse(ctx, done), err
	}
	view := s.config.View()
	if asked.Changes.AdminComment != nil && id.Role < core.RoleOperator {
		return nil, errAdminComment
	}
	resolveNames(view.Rules(), &asked.Changes)
	admit.RoundTime(asked.Changes.TimeLimit)
	asked.Running = asked.Changes.TimeLimit != nil
	previews, err := view.PreviewUpdate(asked)
	if err != nil {
		return nil, err
	}
	done := core.Controlled{Errors: make([]error, len(previews))}
	notes := make([][]string, len(previews))
	var batches []updateBatch
	ctx, transaction := activation.Begin(ctx)
	defer transaction.End()
	for i := range previews {
		var command core.UpdateJobs
		watchdog.Advance(ctx)
		command, notes[i], done.Errors[i] = s.admitUpdate(ctx, id, view, asked, &previews[i], s.checkGroups)
		if done.Errors[i] == nil {
			var more []string
			more, done.Errors[i] = s.checkRunning(view, &command, &previews[i])
			notes[i] = append(notes[i], more...)
		}
		if err := done.Errors[i]; err != nil && core.KindOf(err) == core.Unavailable {
			return nil, err
		} else if err == nil && len(previews[i].Jobs) > 0 {
			// State changes commit with their own job, before the rules see the next one.
			if command.State = transaction.Changes(); len(command.State) == 0 {
				batches = addToBatch(batches, command, previews[i].Ref, i)
			} else if err := s.proposeUpdates(ctx, addToBatch(nil, command, previews[i].Ref, i), notes, &done); err != nil {
				return nil, err
			}
		}
		transaction.End()
	}
	if err := s.proposeUpdates(ctx, batches, notes, &done); err != nil {
		return nil, err
	}
	done.Errors = done.Errors[:len(asked.Refs)] // a filter skips the jobs that are refused
	for i, err := range done.Errors {
		if err == nil {
			done.Errors[i] = s.keptOut(view, &previews[i])
		}
	}
	done.Notes = slices.Compact(slices.Sorted(slices.Values(done.Notes)))
	return s.controlResponse(ctx, done), nil
}

// prepareUpdate does the lookups of an update, before it takes the lock.
func (s *Server) prepareUpdate(ctx context.Context, asked core.UpdateJobs) {
	view := s.config.View()
	if len(view.Rules().Groups()) == 0 && len(view.ActiveSlots(core.PluginAdmission)) == 0 {
		return
	}
	previews, _ := view.PreviewUpdate(asked) // update reports the error
	var jobs []*core.JobSpec
	for i := range previews {
		if len(previews[i].Jobs) > 0 { // an array's elements have one owner
			jobs = append(jobs, previews[i].Jobs[0].Spec)
		}
	}
	s.lookUpOwners(ctx, view, jobs, s.checkGroups)
}

func (s *Server) lockUpdates(ctx context.Context) error {
	if !chans.Send(ctx, s.updates, struct{}{}) {
		return core.Refuse(core.Unavailable, "updates_busy", ctx.Err())
	}
	return nil
}

// proposeUpdates applies batches, and adds their results and notes to done.
func (s *Server) proposeUpdates(ctx context.Context, batches []updateBatch, notes [][]string, done *core.Controlled) error {
	for _, batch := range batches {
		said := &wire.ControlResponse{}
		for _, i := range batch.positions {
			said.Notes = append(said.Notes, notes[i]...)
		}
		said.Notes = slices.Compact(slices.Sorted(slices.Values(said.Notes)))
		writeOf(ctx).setReply(said)
		// A client that disconnects must not let the next update be validated before this one is applied.
		controlled, err := s.proposeInParts(context.WithoutCancel(ctx), batch.command.JobSelection, func(part core.JobSelection) core.Command {
			batch.command.JobSelection = part
			return batch.command
		})
		if err != nil {
			return err
		}
		done.Changed += controlled.Changed
		for n, i := range batch.positions {
			if done.Errors[i] = controlled.Errors[n]; done.Errors[i] == nil {
				done.Notes = append(done.Notes, notes[i]...)
			}
		}
	}
	return nil
}

func addToBatch(batches []updateBatch, command core.UpdateJobs, ref core.JobRef, position int) []updateBatch {
	if n := len(batches); n == 0 || !sameChanges(&batches[n-1].command, &command) {
		command.Refs = nil
		batches = append(batches, updateBatch{command: command})
	}
	last := &batches[len(batches)-1]
	last.command.Refs, last.positions = append(last.command.Refs, ref), append(last.positions, position)
	return batches
}

func sameChanges(a, b *core.UpdateJobs) bool {
	sameEffect := a.Running == b.Running && a.KeepsLaunchName == b.KeepsLaunchName
	return reflect.DeepEqual(a.Changes, b.Changes) && reflect.DeepEqual(a.Size, b.Size) && sameEffect
}

// admitUpdate returns the update of one reference with the amendments of the admission rules, and their notes.
func (s *Server) admitUpdate(
	ctx context.Context, id identity, view *state.View, asked core.UpdateJobs, preview *state.UpdatePreview, checkGroups groupCheck,
) (command core.UpdateJobs, notes []string, err error) {
	asked.Changes.Groups = nil // not the client's to set
	if preview.Err != nil || asked.Changes == (core.JobChanges{Priority: asked.Changes.Priority, AdminComment: asked.Changes.AdminComment}) {
		return asked, nil, preview.Err // neither is part of the request
	}
	asked, err = limitToCaller(id, view, asked, preview)
	if err != nil {
		return asked, nil, err
	}
	for i := range preview.Jobs {
		job := &preview.Jobs[i]
		submission := core.Submission{Spec: *job.Spec}
		if payload := view.Payload(job.PayloadID()); payload != nil {
			submission.Payload = *payload
		}
		if err := checkGroups(view, job.Spec); err != nil {
			return asked, nil, err
		}
		update := activation.Update{Old: view.Job(job.ID), Changes: asked.Changes, User: id.User, UID: id.UID, Role: id.Role}
		said, err := s.config.Plugins.AdmitUpdate(ctx, update, &submission)
		if err == nil && preview.Pending {
			err = view.Rules().CheckAllocation(submission.Spec, view.Nodes())
		}
		if err == nil && asked.Changes.Size != (core.SizeChanges{}) {
			said, err = admit.CheckFeasible(view, &submission.Spec, said)
		}
		if err == nil && asked.Changes.MailTo != nil {
			_, err = submission.Spec.Recipients()
		}
		if err != nil {
			return asked, nil, core.Refuse(core.KindOf(err), "in_job", preview.Ref, err)
		}
		amended := amendUpdate(asked, job.Spec, &submission.Spec, preview.Pending)
		s.refreshGroups(view, update.Old.Spec, &amended.Changes)
		if i > 0 && !sameChanges(&command, &amended) {
			return asked, nil, core.Refuse(core.Conflict, "array_amended_unevenly", preview.Ref)
		}
		command, notes = amended, append(notes, said...)
	}
	return command, notes, nil
}

// amendUpdate adds to an update the difference between the request that rules were given and their result.
func amendUpdate(c core.UpdateJobs, given, amended *core.JobSpec, pending bool) core.UpdateJobs {
	setIfChanged(&c.Changes.Name, given.Name, amended.Name)
	setIfChanged(&c.Changes.Comment, given.Comment, amended.Comment)
	setIfChanged(&c.Changes.AdminComment, given.On().AdminComment, amended.On().AdminComment)
	if c.Running {
		setIfChanged(&c.Changes.TimeLimit, given.TimeLimit, amended.TimeLimit)
	}
	if pending {
		setIfChanged(&c.Changes.Partition, strings.Join(given.Partitions(), ","), strings.Join(amended.Partitions(), ","))
		setIfChanged(&c.Changes.Account, given.Account, amended.Account)
		setIfChanged(&c.Changes.QOS, given.QOS, amended.QOS)
		setIfChanged(&c.Changes.TimeLimit, given.TimeLimit, amended.TimeLimit)
		setIfChanged(&c.Changes.Nice, given.Nice, amended.Nice)
		setIfChanged(&c.Size, given.Size(), amended.Size())
		amendTerms(&c.Changes, given.On(), amended.On())
		if given.Array != nil && amended.Array != nil {
			setIfChanged(&c.Changes.MaxAtOnce, given.Array.MaxAtOnce, amended.Array.MaxAtOnce)
		}
	}
	return c
}

func amendTerms(c *core.JobChanges, given, amended *core.Terms) {
	setIfChanged(&c.Constraint, given.Constraint, amended.Constraint)
	setIfChanged(&c.NodeList, given.NodeList, amended.NodeList)
	setIfChanged(&c.Exclude, given.Exclude, amended.Exclude)
	setIfChanged(&c.Reservation, given.Reservation, amended.Reservation)
	setIfChanged(&c.Begin, given.Begin, amended.Begin)
	setIfChanged(&c.End, given.End, amended.End)
	c.EvenShares = c.EvenShares || amended.EvenShares && !given.EvenShares
	if given.AnyOf != amended.AnyOf || !reflect.DeepEqual(given.Dependencies, amended.Dependencies) {
		c.Dependencies = &core.Dependencies{List: amended.Dependencies, AnyOf: amended.AnyOf}
	}
}

func setIfChanged[T comparable](change **T, before, after T) {
	if before != after {
		*change = &after
	}
}
