package state

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

func isOperatorAction(kind string) bool {
	return slices.Contains([]string{
		core.ActionUpdate, core.ActionSignal, core.ActionSuspend, core.ActionResumeJob, core.ActionRequeueFinished, core.ActionHoldEnd,
	}, kind)
}

// actAsOperator applies the actions that feature level 6 has added, with the commands of an operator.
func (e *entry) actAsOperator(by *actor, a *core.Action, job *core.Job) (err error) {
	var done core.Controlled
	switch selection := wholeJob(job); {
	case a.Kind == core.ActionHoldEnd:
		return e.extendEnd(by, a, job)
	case a.Kind == core.ActionSignal:
		return e.signalFor(by, a, job)
	case a.Kind == core.ActionUpdate && a.Update != nil && requeuing(job, e.level, e.job) && updatable(job, a.Update, e.level) != nil:
		return updatable(job, a.Update, e.level) // an automation acts on the attempt that it has seen
	case a.Kind == core.ActionUpdate && a.Update != nil:
		done, err = e.updateJobs(*a.Update)
	case a.Kind == core.ActionSuspend:
		done, err = e.suspendJobs(core.SuspendJobs{JobSelection: selection, By: by.user})
	case a.Kind == core.ActionResumeJob && job.State == core.JobSuspended && !suspendedBy(job, by.user):
		return core.Refuse(core.Conflict, "suspension_not_owned", job.DisplayID())
	case a.Kind == core.ActionResumeJob:
		done, err = e.resumeJobs(core.ResumeJobs{JobSelection: selection, By: by.user})
	case a.Kind == core.ActionRequeueFinished && !job.State.Terminal():
		return core.Refuse(core.Conflict, "job_not_finished", job.DisplayID(), job.State)
	case a.Kind == core.ActionRequeueFinished:
		done, err = e.requeueJobs(core.RequeueJobs{JobSelection: selection, By: by.user, Finished: true})
	default:
		return core.Refuse(core.Invalid, "action_unknown", a.Kind)
	}
	return cmp.Or(err, cmp.Or(done.Errors...))
}

func suspendedBy(job *core.Job, user string) bool {
	return job.Held != core.NotHeld && job.Coded == core.NewMessage("suspended", user)
}

// signalFor queues a signal. An operator's does not pass through the log, but this one must be committed with its call.
func (e *entry) signalFor(by *actor, a *core.Action, job *core.Job) error {
	if job.State != core.JobRunning && job.State != core.JobSuspended {
		return core.Refuse(core.Conflict, "job_not_running", job.DisplayID())
	}
	if err := by.hasRoom(a, 1); err != nil {
		return err
	}
	by.calls++
	e.addCall(core.CommandCall{
		Slot: by.Name, Command: core.SignalCommand, Tag: a.Tag, Job: job.ID, Attempt: job.Attempt, Signal: a.Signal, Stdin: a.Scope,
	})
	return nil
}

// submitFor queues the job that the leader has drafted for an action.
func (e *entry) submitFor(by *actor, a *core.Action) error {
	e.calls++
	submitted, err := e.submitJobs(core.SubmitJobs{RequestKey: by.user + e.callID(e.calls), Jobs: []core.Submission{*a.Submit}})
	if err != nil {
		return err
	}
	by.submitted = e.job(submitted.Jobs[0])
	if a.Tag != "" {
		e.events = append(e.events, core.AutomationEvent{Kind: core.EventResult, Slot: by.Name, Tag: a.Tag, Job: submitted.Jobs[0]})
	}
	return nil
}

// Annotator returns the installed automation whose annotations have the form of a hint, or "".
func (v *View) Annotator(hint string) string {
	key, _, _ := strings.Cut(hint, "=")
	for p := range v.Plugins() {
		if p.Kind == core.PluginAutomation && strings.HasPrefix(key, p.Name+".") {
			return p.Name
		}
	}
	return ""
}

// reserveAnnotations removes the hints that users have written under an automation's name before it was installed.
// From then on the API refuses such hints.
func (e *entry) reserveAnnotations(name string) {
	forged := func(hint string) bool { return strings.HasPrefix(hint, name+".") }
	e.flush()
	for _, job := range slices.Collect(records(e.tables.jobs.ids)) {
		for _, hint := range job.Spec.On().Hints {
			if key, _, _ := strings.Cut(hint, "="); forged(key) {
				must(e.annotate(e.job(job.ID), key, ""))
			}
		}
	}
}
