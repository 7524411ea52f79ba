package state

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

const aheadPriority = math.MaxUint32 - 1

func (e *entry) actOnJob(by *actor, a *core.Action) error {
	job := e.job(a.Job)
	switch {
	case job == nil:
		return core.Refuse(core.NotFound, "job_unknown", a.Job)
	case a.Attempt != 0 && a.Attempt != job.Attempt:
		return core.Refuse(core.Conflict, "job_restarted", job.DisplayID())
	case a.Kind == core.ActionNotify:
		return e.notify(by, a, job)
	case e.has(feature.OperatorActions) && isOperatorAction(a.Kind):
		return e.actAsOperator(by, a, job)
	case job.State.Terminal():
		return core.Refuse(core.Conflict, "job_finished", job.DisplayID())
	case a.Kind == core.ActionAnnotate:
		return e.annotate(job, by.Name+"."+a.Key, a.Value)
	}
	selection := core.SelectionOf(job)
	var done core.Controlled
	var err error
	switch {
	case a.Kind == core.ActionCancel && e.endHold(job.ID, by.Name) != nil:
		e.editJob(job.ID).CancelledBy = shorten(by.user+": "+a.Reason, core.MaxNameBytes)
		e.closeEnd(job.ID)
	case a.Kind == core.ActionCancel:
		done, err = e.cancelJobs(core.CancelJobs{JobSelection: wholeJob(job), By: by.user + ": " + a.Reason})
	case a.Kind == core.ActionHold && job.State.Allocated() && e.has(feature.NextAttempts): // as released plugins expect
		return core.Refuse(core.Conflict, "job_not_pending", job.DisplayID(), job.State, "held")
	case a.Kind == core.ActionHold:
		done, err = e.holdJobs(core.HoldJobs{JobSelection: selection, Hold: core.HeldByOperator, By: by.user + ": " + a.Reason})
	case a.Kind == core.ActionRelease && !strings.HasPrefix(holderOf(job), by.user+": "):
		return core.Refuse(core.Conflict, "hold_not_owned", job.DisplayID())
	case a.Kind == core.ActionRelease:
		done, err = e.releaseJobs(core.ReleaseJobs{JobSelection: selection, By: by.user})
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
func (e *entry) notify(by *actor, a *core.Action, job *core.Job) error {
	text := shorten(by.Name+": "+a.Reason, maxMessageBytes)
	if err := by.hasRoom(a, 1); err != nil {
		return err
	}
	if job.State == core.JobRunning {
		e.explain(e.editJob(job.ID), job.Reason, core.NewMessage("automation_notice", by.Name, a.Reason))
	}
	by.calls++
	e.addCall(core.CommandCall{Slot: by.Name, Command: core.MailCommand, Job: job.ID, Stdin: text})
	return nil
}

func (e *entry) annotate(job *core.Job, key, value string) error {
	spec, terms := *job.Spec, *job.Spec.On()
	terms.Hints = slices.DeleteFunc(terms.Hints.With(key, value), func(hint string) bool { return hint == key+"=" })
	if err := terms.Hints.Validate(); err != nil {
		return err
	}
	if spec.Terms = &terms; len(terms.Hints) == 0 {
		terms.Hints = nil
	}
	e.editJob(job.ID).Spec = &spec
	return nil
}

// requeueAfterFault requeues a running job, and records what it is owed. For one that a node failure has requeued
// already, it does only the latter.
func (e *entry) requeueAfterFault(by *actor, a *core.Action, job *core.Job) error {
	jobs, nodes := []*core.Job{job}, map[core.JobID]string{}
	if job.HetLeader() != 0 {
		jobs = e.components(job)
	}
	switch first := jobs[0]; {
	case first.Interactive || first.Result != 0 && e.endHold(first.ID, by.Name) == nil:
		return core.Refuse(core.Conflict, "job_exited_or_interactive", job.DisplayID())
	case job.Attempt == 0 || job.State != core.JobPending && first.State != core.JobPending:
		for _, one := range jobs {
			nodes[one.ID] = hostsOf(one.Placements)
		}
		done, err := e.requeueJobs(core.RequeueJobs{JobSelection: wholeJob(job), By: by.user})
		if err = cmp.Or(err, cmp.Or(done.Errors...)); err != nil {
			return err
		}
	}
	for _, one := range jobs {
		if job = e.job(one.ID); job.State.Terminal() {
			continue
		}
		job = e.editJob(job.ID)
		pause := job.Paused()
		pause.Recovery.Nodes = cmp.Or(nodes[job.ID], pause.Recovery.Nodes)
		pause.Recovery.Until = e.at.Add(time.Duration(a.KeepSeconds) * time.Second)
		if a.Ahead && pause.Recovery.Priority == 0 {
			pause.Recovery.Priority, job.Priority = max(job.Priority, 1), aheadPriority
		}
		job.SetPause(pause)
	}
	return nil
}

// recoveryOf returns what a staged record is owed when it is requeued.
func (e *entry) recoveryOf(job *core.Job, end core.JobState) core.Recovery {
	recovery := job.Paused().Recovery
	if end == core.JobNodeFail && recovery.Nodes == "" && granted(e.txn, core.ActionRequeue) {
		grace := *e.rules.JobRules(job.Spec.Partition).RecoveryGrace
		recovery.Nodes, recovery.Until = hostsOf(job.Placements), e.at.Add(time.Duration(grace))
	}
	for _, other := range e.components(job) { // the fault of one has stopped all
		if owed := other.Paused().Recovery; recovery.Nodes == "" && owed.Nodes != "" {
			recovery.Nodes, recovery.Until = hostsOf(job.Placements), owed.Until
		}
	}
	return recovery
}

// endRecovery is called when a staged record starts or ends.
func endRecovery(job *core.Job) {
	pause := job.Paused()
	if pause.Recovery == (core.Recovery{}) {
		return
	}
	if job.Priority == aheadPriority {
		job.Priority = cmp.Or(pause.Recovery.Priority, job.Priority)
	}
	pause.Recovery = core.Recovery{}
	job.SetPause(pause)
}

func hostsOf(placements []core.Placement) string {
	names := make([]string, len(placements))
	for i := range placements {
		names[i] = placements[i].Node
	}
	return core.FoldHosts(names)
}
