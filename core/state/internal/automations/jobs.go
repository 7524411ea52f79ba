package automations

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// attemptOf returns the record that an action names.
func (e *Executor) attemptOf(a *core.Action) (*core.Job, error) {
	job := e.Job(a.Job)
	switch {
	case job == nil:
		return nil, core.Refuse(core.NotFound, "job_unknown", a.Job)
	case a.Attempt != 0 && a.Attempt != job.Attempt:
		return nil, core.Refuse(core.Conflict, "job_restarted", job.DisplayID())
	}
	return job, nil
}

func (e *Executor) actOnJob(by *actor, a *core.Action) error {
	job, err := e.attemptOf(a)
	switch {
	case err != nil:
		return err
	case a.Kind == core.ActionBlame && e.Has(feature.Failures):
		return e.blame(by, a, job)
	case a.Kind == core.ActionNotify:
		return e.notify(by, a, job)
	case e.Has(feature.OperatorActions) && isOperatorAction(a.Kind):
		return e.actAsOperator(by, a, job)
	case job.State.Terminal():
		return core.Refuse(core.Conflict, "job_finished", job.DisplayID())
	case a.Kind == core.ActionAnnotate:
		return e.annotate(job, by.Name+"."+a.Key, a.Value)
	}
	selection := core.SelectionOf(job)
	var done core.Controlled
	switch {
	case a.Kind == core.ActionCancel && e.Jobs.EndHold(job.ID, by.Name) != nil:
		e.EditJob(job.ID).CancelledBy = db.Shorten(by.user+": "+a.Reason, core.MaxNameBytes)
		e.Jobs.CloseEnd(job.ID)
	case a.Kind == core.ActionCancel:
		done, err = e.control(job, core.CancelJobs{JobSelection: wholeJob(job), By: by.user + ": " + a.Reason})
	case a.Kind == core.ActionHold && job.State.Allocated() && e.Has(feature.NextAttempts): // as released plugins expect
		return core.Refuse(core.Conflict, "job_not_pending", job.DisplayID(), job.State, "held")
	case a.Kind == core.ActionHold:
		done, err = e.control(job, core.HoldJobs{JobSelection: selection, Hold: core.HeldByOperator, By: by.user + ": " + a.Reason})
	case a.Kind == core.ActionRelease && !strings.HasPrefix(queue.HolderOf(job), by.user+": "):
		return core.Refuse(core.Conflict, "hold_not_owned", job.DisplayID())
	case a.Kind == core.ActionRelease:
		done, err = e.control(job, core.ReleaseJobs{JobSelection: selection, By: by.user})
	case a.Kind == core.ActionRequeue:
		return e.requeueAfterFault(by, a, job)
	default:
		return core.Refuse(core.Invalid, "action_unknown", a.Kind)
	}
	return cmp.Or(err, cmp.Or(done.Errors...))
}

// wholeJob selects a record, with all other components if it is one.
func wholeJob(job *core.Job) core.JobSelection {
	if leader := job.HetLeader(); leader != 0 {
		return core.JobSelection{Refs: []core.JobRef{{ID: leader}}}
	}
	return core.SelectionOf(job)
}

// notify shows a message in a running job's record, and mails it to the owner.
func (e *Executor) notify(by *actor, a *core.Action, job *core.Job) error {
	text := db.Shorten(by.Name+": "+a.Reason, db.MaxMessageBytes)
	if err := by.hasRoom(a, 1); err != nil {
		return err
	}
	if job.State == core.JobRunning {
		e.Explain(e.EditJob(job.ID), job.Reason, core.NewMessage("automation_notice", by.Name, a.Reason))
	}
	by.calls++
	e.Outbox.AddCall(core.CommandCall{Slot: by.Name, Command: core.MailCommand, Job: job.ID, Stdin: text})
	return nil
}

func (e *Executor) annotate(job *core.Job, key, value string) error {
	spec, terms := *job.Spec, *job.Spec.On()
	terms.Hints = slices.DeleteFunc(terms.Hints.With(key, value), func(hint string) bool { return hint == key+"=" })
	if err := terms.Hints.Validate(); err != nil {
		return err
	}
	if spec.Terms = &terms; len(terms.Hints) == 0 {
		terms.Hints = nil
	}
	e.EditJob(job.ID).Spec = &spec
	return nil
}

// requeueAfterFault requeues a running job, and records what it is owed. For one that a node failure has requeued
// already, it does only the latter.
func (e *Executor) requeueAfterFault(by *actor, a *core.Action, job *core.Job) error {
	jobs, nodes := []*core.Job{job}, map[core.JobID]string{}
	if job.HetLeader() != 0 {
		jobs = e.Components(job)
	}
	switch first := jobs[0]; {
	case first.Interactive || first.Result != 0 && e.Jobs.EndHold(first.ID, by.Name) == nil:
		return core.Refuse(core.Conflict, "job_exited_or_interactive", job.DisplayID())
	case job.Attempt == 0 || job.State != core.JobPending && first.State != core.JobPending:
		for _, one := range jobs {
			nodes[one.ID] = lifecycle.HostsOf(one.Placements)
		}
		done, err := e.control(job, core.RequeueJobs{JobSelection: wholeJob(job), By: by.user})
		if err = cmp.Or(err, cmp.Or(done.Errors...)); err != nil {
			return err
		}
	}
	for _, one := range jobs {
		if job = e.Job(one.ID); job.State.Terminal() {
			continue
		}
		job = e.EditJob(job.ID)
		pause := job.Paused()
		pause.Recovery.Nodes = cmp.Or(nodes[job.ID], pause.Recovery.Nodes)
		pause.Recovery.Until = e.At.Add(time.Duration(a.KeepSeconds) * time.Second)
		if a.Ahead && pause.Recovery.Priority == 0 {
			pause.Recovery.Priority, job.Priority = max(job.Priority, 1), lifecycle.AheadPriority
		}
		job.SetPause(pause)
	}
	return nil
}

func isOperatorAction(kind string) bool {
	return slices.Contains([]string{
		core.ActionUpdate, core.ActionSignal, core.ActionSuspend, core.ActionResumeJob, core.ActionRequeueFinished, core.ActionHoldEnd,
	}, kind)
}

// actAsOperator applies the actions that feature level 6 has added, with the commands of an operator.
func (e *Executor) actAsOperator(by *actor, a *core.Action, job *core.Job) (err error) {
	var done core.Controlled
	switch selection := wholeJob(job); {
	case a.Kind == core.ActionHoldEnd:
		return e.extendEnd(by, a, job)
	case a.Kind == core.ActionSignal:
		return e.signalFor(by, a, job)
	case a.Kind == core.ActionUpdate && a.Update != nil && lifecycle.Requeuing(job, e.Level, e.Job) && queue.Updatable(job, a.Update, e.Level) != nil:
		return queue.Updatable(job, a.Update, e.Level) // an automation acts on the attempt that it has seen
	case a.Kind == core.ActionUpdate && a.Update != nil:
		done, err = e.control(job, *a.Update)
	case a.Kind == core.ActionSuspend:
		done, err = e.control(job, core.SuspendJobs{JobSelection: selection, By: by.user})
	case a.Kind == core.ActionResumeJob && job.State == core.JobSuspended && !suspendedBy(job, by.user):
		return core.Refuse(core.Conflict, "suspension_not_owned", job.DisplayID())
	case a.Kind == core.ActionResumeJob:
		done, err = e.control(job, core.ResumeJobs{JobSelection: selection, By: by.user})
	case a.Kind == core.ActionRequeueFinished && !job.State.Terminal():
		return core.Refuse(core.Conflict, "job_not_finished", job.DisplayID(), job.State)
	case a.Kind == core.ActionRequeueFinished:
		done, err = e.control(job, core.RequeueJobs{JobSelection: selection, By: by.user, Finished: true})
	default:
		return core.Refuse(core.Invalid, "action_unknown", a.Kind)
	}
	return cmp.Or(err, cmp.Or(done.Errors...))
}

func suspendedBy(job *core.Job, user string) bool {
	return job.Held != core.NotHeld && job.Coded == core.NewMessage("suspended", user)
}

// signalFor queues a signal. An operator's does not pass through the log, but this one must be committed with its call.
func (e *Executor) signalFor(by *actor, a *core.Action, job *core.Job) error {
	if job.State != core.JobRunning && job.State != core.JobSuspended {
		return core.Refuse(core.Conflict, "job_not_running", job.DisplayID())
	}
	if err := by.hasRoom(a, 1); err != nil {
		return err
	}
	by.calls++
	e.Outbox.AddCall(core.CommandCall{
		Slot: by.Name, Command: core.SignalCommand, Tag: a.Tag, Job: job.ID, Attempt: job.Attempt, Signal: a.Signal, Stdin: a.Scope,
	})
	return nil
}

// submitFor queues the job that the leader has drafted for an action.
func (e *Executor) submitFor(by *actor, a *core.Action) error {
	e.CallCount++
	submitted, err := e.Queue.Submit(core.SubmitJobs{RequestKey: by.user + e.Outbox.CallID(e.CallCount), Jobs: []core.Submission{*a.Submit}})
	if err != nil {
		return err
	}
	by.submitted = e.Job(submitted.Jobs[0])
	if a.Tag != "" {
		e.Events = append(e.Events, core.AutomationEvent{Kind: core.EventResult, Slot: by.Name, Tag: a.Tag, Job: submitted.Jobs[0]})
	}
	return nil
}
