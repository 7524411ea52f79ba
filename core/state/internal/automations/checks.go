package automations

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// A check of nodes is a call of core.CheckCommand, so a new leader repeats it. Its result is an event. If it is about a
// job whose end the automation holds open, that lasts until the automation has seen the event.

// The bounds of core.ActionCheck and core.ActionBlame, as package sdk/abi has them.
const (
	defaultCheckTime = 2 * time.Minute
	maxCauseBytes    = 64
)

const requeueGrant = "action:" + core.ActionRequeue

// maxFaultBytes bounds the reason of each fault in an event.
const maxFaultBytes = 256

// checkNodes queues a run of the health checks of an action's nodes, or of its job's.
func (e *Executor) checkNodes(by *actor, a *core.Action) error {
	call := core.CommandCall{
		Slot: by.Name, Command: core.CheckCommand, Tag: a.Tag,
		Wait: cmp.Or(min(time.Duration(max(a.Seconds, 0))*time.Second, lifecycle.MaxEndHold), defaultCheckTime),
	}
	if at := slices.IndexFunc(a.Nodes, func(name string) bool { return e.Node(name) == nil }); at >= 0 {
		return core.Refuse(core.NotFound, "node_not_found", a.Nodes[at])
	}
	nodes := a.Nodes
	if a.Job != 0 {
		job, err := e.attemptOf(a)
		if err != nil {
			return err
		}
		call.Job, call.Attempt = job.ID, job.Attempt
		if len(nodes) == 0 {
			nodes = e.nodesOf(job)
		}
	}
	if len(nodes) == 0 {
		return core.Refuse(core.Conflict, "job_not_started", a.Job)
	}
	if err := by.hasRoom(a, 1); err != nil {
		return err
	}
	by.calls++
	call.Nodes = core.FoldHosts(nodes)
	id := e.Outbox.AddCall(call)
	if hold := e.Jobs.EndHold(call.Job, by.Name); hold != nil {
		hold = new(*hold)
		if e.Has(feature.Verdicts) {
			hold.Stdin = id
		}
		e.holdEndFor(hold, call.Wait+lifecycle.EndAnswerTime)
	}
	return nil
}

// awaitedCheck returns the ID of the last check for which a job's end is held, or "". A check that was asked for while the job
// ran does not decide about its end.
func awaitedCheck(hold *core.CommandCall) string { return hold.Stdin }

// nodesOf returns the nodes of a job, with those of its other components.
func (e *Executor) nodesOf(job *core.Job) []string {
	if job.HetLeader() == 0 {
		return job.NodeNames()
	}
	var nodes []string
	for _, component := range e.Components(job) {
		nodes = append(nodes, component.NodeNames()...)
	}
	return nodes
}

// finishCheck tells an automation what its check has found.
func (e *Executor) finishCheck(call *core.CommandCall, outcome core.CommandOutcome) {
	event := core.AutomationEvent{Kind: core.EventChecked, Slot: call.Slot, Tag: call.Tag, Job: call.Job, Attempt: call.Attempt}
	if outcome.Error != "" {
		event.Faults = &core.NodeFaults{Unchecked: call.Nodes}
	} else if found := outcome.Faults; found != nil {
		event.Faults = &core.NodeFaults{Unchecked: found.Unchecked}
		for _, fault := range found.List[:min(len(found.List), core.MaxNodeFaults)] {
			fault.Reason = db.Shorten(fault.Reason, maxFaultBytes)
			event.Faults.List = append(event.Faults.List, fault)
		}
	}
	e.Events = append(e.Events, event)
	job := e.Job(call.Job)
	if job == nil || job.Attempt != call.Attempt {
		return
	}
	if job.HasFailure() && e.Has(feature.Verdicts) {
		e.Jobs.NoteVerdict(job, e.verdictOf(call, event.Faults))
	}
	hold := e.Jobs.EndHold(call.Job, call.Slot)
	if hold != nil && (awaitedCheck(hold) == call.ID || !e.Has(feature.Verdicts)) {
		untilSeen := *hold
		untilSeen.At, untilSeen.Wait, untilSeen.Attempt = e.At, lifecycle.EndAnswerTime, 0
		db.Calls.Put(e.Txn, &untilSeen)
	}
}

// verdictOf says what a check has found, for as long as its automation says nothing else.
func (e *Executor) verdictOf(call *core.CommandCall, found *core.NodeFaults) core.Message {
	switch {
	case len(found.All()) > 0:
		first := found.List[0]
		return core.NewMessage("verdict_fault", first.Node, first.Cause, first.Reason)
	case found != nil && found.Unchecked != "":
		return core.NewMessage("verdict_no_answer", found.Unchecked)
	}
	names, _ := core.ExpandHosts(call.Nodes) // FoldHosts has made the list
	if !e.Nodes.AreChecked(names) {
		return core.NewMessage("verdict_no_checks")
	}
	return core.NewMessage("verdict_passed")
}

// blame makes an attempt the failure of one of the job's nodes or, without a node, records why none is to blame.
func (e *Executor) blame(by *actor, a *core.Action, job *core.Job) error {
	if e.Has(feature.Verdicts) && len(a.Nodes) == 0 {
		e.Jobs.NoteVerdict(job, core.Text(a.Reason))
		return nil
	}
	evicts := db.HasProcesses(job) && e.Has(feature.Verdicts)
	if evicts && job.HetLeader() != 0 {
		job = e.Job(job.HetLeader())
	}
	switch {
	case evicts && !slices.Contains(by.Grants, requeueGrant):
		return core.Refuse(core.Denied, "grant_missing", requeueGrant)
	case evicts && (job.Interactive || !db.HasProcesses(job)):
		return core.Refuse(core.Conflict, "job_exited_or_interactive", job.DisplayID())
	case evicts && job.Spec.NoRequeue:
		return core.Refuse(core.Conflict, "requeue_forbidden", job.DisplayID())
	case !evicts && e.Jobs.EndHold(job.ID, by.Name) == nil:
		return core.Refuse(core.Conflict, "end_not_held", job.DisplayID())
	case job.Result == core.JobCompleted:
		return core.Refuse(core.Conflict, "blame_after_success", job.DisplayID())
	case len(a.Nodes) == 0 || !slices.Contains(e.nodesOf(job), a.Nodes[0]):
		return core.Refuse(core.Invalid, "blame_of_other_node", core.FoldHosts(a.Nodes), job.DisplayID())
	}
	e.Jobs.Blame(job.ID, a.Nodes[0], db.Shorten(a.Cause, maxCauseBytes), a.Reason)
	return nil
}
