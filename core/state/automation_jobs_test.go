package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// jobIn returns a job in a state. A requeuing one is "requeuing", and one in its epilog "exited".
func (r *replica) jobIn(state string) core.JobID {
	switch state {
	case "pending":
		return r.submit(job())[0]
	case "allocation":
		return r.allocate()
	}
	id := r.runAs()
	switch state {
	case "suspended":
		r.suspend(id)
	case "requeuing":
		r.requeue(id)
	case "exited":
		r.tell(id, core.JobReport{State: core.JobFailed, Completing: true})
	case "cancelled":
		must(r.cancel(whole(id)))
	case "finished":
		r.report(id, core.JobNodeFail)
	}
	return id
}

func TestActionsOnAJobInEachState(t *testing.T) {
	nice, name := core.JobChanges{Nice: new(uint32(5))}, core.JobChanges{Name: new("other")}
	for _, c := range []struct {
		kind, state string
		changes     core.JobChanges
		code        core.Code
		next        core.JobState
	}{
		{kind: core.ActionCancel, state: "pending", next: core.JobCancelled},
		{kind: core.ActionCancel, state: "running", next: core.JobCompleting},
		{kind: core.ActionCancel, state: "finished", code: "job_finished"},
		{kind: core.ActionHold, state: "running", code: "job_not_pending"},
		{kind: core.ActionRequeue, state: "running", next: core.JobCompleting},
		{kind: core.ActionRequeue, state: "pending", code: "requeue_not_running"},
		{kind: core.ActionRequeue, state: "cancelled", code: "job_being_cancelled"},
		{kind: core.ActionRequeue, state: "exited", code: "job_exited_or_interactive"},
		{kind: core.ActionRequeue, state: "allocation", code: "job_exited_or_interactive"},
		{kind: core.ActionSignal, state: "running"},
		{kind: core.ActionSignal, state: "suspended"},
		{kind: core.ActionSignal, state: "pending", code: "job_not_running"},
		{kind: core.ActionSuspend, state: "running", next: core.JobSuspended},
		{kind: core.ActionSuspend, state: "suspended"},
		{kind: core.ActionResumeJob, state: "suspended", code: "suspension_not_owned"},
		{kind: core.ActionResumeJob, state: "running", code: "resume_not_suspended"},
		{kind: core.ActionRequeueFinished, state: "running", code: "job_not_finished"},
		{kind: core.ActionRequeueFinished, state: "finished", next: core.JobPending},
		{kind: core.ActionUpdate, state: "pending", changes: nice},
		{kind: core.ActionUpdate, state: "requeuing", changes: nice, code: "update_job_started"},
		{kind: core.ActionUpdate, state: "requeuing", changes: name},
		{kind: core.ActionUpdate, state: "requeuing", code: "action_unknown"},
	} {
		r := holdingEnds(t, "mender")
		a := core.Action{Kind: c.kind, Job: r.jobIn(c.state), Signal: 10}
		if !c.changes.Empty() {
			a.Update = &core.UpdateJobs{JobSelection: selected(a.Job), Changes: c.changes, By: "plugin:mender"}
		}
		if c.next == 0 {
			c.next = r.View().Job(a.Job).State
		}
		want(t, c.kind+" when "+c.state, r.act("mender", a), c.code)
		wantState(r, a.Job, c.next)
	}
}

func TestActionNamesAnAttempt(t *testing.T) {
	r := holdingEnds(t, "mender")
	id := r.runAs()
	want(t, "another attempt", r.act("mender", core.Action{Kind: core.ActionSuspend, Job: id, Attempt: 2}), "job_restarted")
	want(t, "the present one", r.act("mender", core.Action{Kind: core.ActionSuspend, Job: id, Attempt: 1}), "")
	want(t, "its own suspension", r.act("mender", core.Action{Kind: core.ActionResumeJob, Job: id}), "")
	wantState(r, id, core.JobRunning)
}

func TestActionsOfLevel6AreUnknownBelowIt(t *testing.T) {
	r := holdingEnds(t, "mender")
	id := r.runAs()
	r.Reach(feature.OperatorActions - 1)
	r.apply()
	want(t, "suspend", r.act("mender", core.Action{Kind: core.ActionSuspend, Job: id}), "action_unknown")
	want(t, "warn", r.act("mender", core.Action{Kind: core.ActionWarn, Job: id}), "action_unknown")
	want(t, "submit", r.act("mender", core.Action{Kind: core.ActionSubmit, Job: id, Submit: &submission("", job()).Jobs[0]}), "action_unknown")
}

func TestNoticeShowsOnlyInARunningJob(t *testing.T) {
	for state, code := range map[string]core.Code{"running": "automation_notice", "pending": ""} {
		r := holdingEnds(t, "mender")
		id := r.jobIn(state)
		r.act("mender", core.Action{Kind: core.ActionNotify, Job: id, Reason: "idle GPU"})
		want(t, "message", r.View().Job(id).Coded.Code(), code)
		want(t, "mail", queuedCommands(r.View()), []string{"mender: idle GPU"})
	}
}

func TestAnnotationsBelongToTheirAutomation(t *testing.T) {
	r := holdingEnds(t)
	id := r.submit(job(onTerms(core.Terms{Hints: core.Hints{"mender.tries=9", "own=1"}})))[0]
	hints := func() core.Hints { return r.View().Job(id).Spec.On().Hints }
	r.install(plugin(core.PluginCheck, "own", "1.0.0"), "own")
	r.install(plugin(core.PluginCheck, "mender", "0.1.0"), "check")
	want(t, "beside another kind of plugin", hints(), core.Hints{"mender.tries=9", "own=1"})
	r.automate("other")
	r.operator("mender")
	want(t, "what a user wrote before", hints(), core.Hints{"own=1"})
	annotate := func(value string) core.Code {
		return r.act("mender", core.Action{Kind: core.ActionAnnotate, Job: id, Key: "tries", Value: value})
	}
	annotate("1")
	r.install(plugin(core.PluginAutomation, "mender", "2.0.0"), "next")
	want(t, "after an upgrade", hints(), core.Hints{"mender.tries=1", "own=1"})
	want(t, "a huge value is refused", annotate(strings.Repeat("x", 1<<16)) != "", true)
	annotate("")
	want(t, "removed", hints(), core.Hints{"own=1"})
	for hint, name := range map[string]string{"mender.x=1": "mender", "menders.x=1": "", "own.x=1": ""} {
		want(t, hint, r.View().Annotator(hint), name)
	}
	r = atLevel(feature.OperatorActions-1, newReplica(t))
	id = r.submit(job(onTerms(core.Terms{Hints: core.Hints{"mender.tries=9"}})))[0]
	r.automate("mender")
	want(t, "below level 6", hints(), core.Hints{"mender.tries=9"})
}

func TestRequeueAfterAFaultKeepsNodesAndPriorityUntilTheStart(t *testing.T) {
	for _, ahead := range []bool{false, true} {
		r := holdingEnds(t, "mender")
		id := r.runAs()
		priority := r.View().Job(id).Priority
		requeue := core.Action{Kind: core.ActionRequeue, Job: id, Ahead: ahead, KeepSeconds: 60}
		r.act("mender", requeue)
		r.report(id, core.JobCancelled)
		want(t, "once it is pending", r.act("mender", requeue), "")
		job := r.View().Job(id)
		want(t, "nodes", job.Paused().Recovery.Nodes, "n1")
		want(t, "until", job.Paused().Recovery.Until, r.now.Add(time.Minute))
		want(t, "is ahead", job.Priority == lifecycle.AheadPriority, ahead)
		r.now = r.now.Add(time.Hour)
		r.mustStart(id, "n2")
		want(t, "priority", r.View().Job(id).Priority, priority)
		want(t, "recovery", r.View().Job(id).Paused().Recovery, core.Recovery{})
	}
}

func TestNodesAreKeptOnlyForAFailureThatAnAutomationMayHandle(t *testing.T) {
	for _, c := range []struct {
		automated, lost bool
		nodes           string
	}{{true, true, "n1"}, {false, true, ""}, {true, false, ""}} {
		r := withNodes(newReplica(t))
		r.automate("mender")
		if !c.automated {
			r.activate(core.ActivatePlugin{Plugin: activation("mender").Plugin})
		}
		id := r.runAs(requeueable)
		if c.lost {
			r.markDown("n1")
		} else {
			requeueRunning(r, id)
		}
		want(t, fmt.Sprint(c), r.View().Job(id).Paused().Recovery.Nodes, c.nodes)
	}
}

func TestActionOnAComponentMeansTheWholeJob(t *testing.T) {
	r := hetReplica(t)
	r.automate("mender")
	leader := r.runHet()
	want(t, "requeue", r.act("mender", core.Action{Kind: core.ActionRequeue, Job: leader + 1, KeepSeconds: 60}), "")
	r.exitStopped()
	r.wantHet(leader, "PD PD PD")
	for i := range core.JobID(3) {
		want(t, "kept nodes", r.View().Job(leader+i).Paused().Recovery.Nodes, fmt.Sprint("n", i))
	}
	want(t, "cancellation", r.act("mender", core.Action{Kind: core.ActionCancel, Job: leader + 1}), "")
	r.wantHet(leader, "CA CA CA")
	leader = r.runHet(requeueable)
	r.markDown("n0")
	r.exitStopped()
	want(t, "after the loss of the leader's node", r.View().Job(leader+2).Paused().Recovery.Nodes, "n2")
}

func TestAutomationSubmitsAJob(t *testing.T) {
	r := holdingEnds(t, "cron")
	submit := func(tag string, spec core.JobSpec) []core.AutomationEvent {
		return r.eventsOf(func() {
			r.act("cron", core.Action{Kind: core.ActionSubmit, Tag: tag, Submit: &submission("", spec).Jobs[0]})
		})
	}
	want(t, "without a tag", kinds(submit("", job())), "submitted")
	want(t, "with one", submit("nightly", job())[0], core.AutomationEvent{Kind: core.EventResult, Slot: "cron", Tag: "nightly", Job: 2})
	target := strings.Fields(r.View().AuditEvents(1, func(*core.AuditEvent) bool { return true })[0].Target)
	want(t, "the audit log names the job", slices.Contains(target, "new_job=2"), true)
	want(t, "an invalid job", kinds(submit("nightly", job(in("unknown")))), "refused")
}
