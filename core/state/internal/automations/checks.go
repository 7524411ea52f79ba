package automations

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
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
	e.Outbox.AddCall(call)
	if hold := e.Jobs.EndHold(call.Job, by.Name); hold != nil {
		e.holdEndFor(hold, call.Wait+lifecycle.EndAnswerTime)
	}
	return nil
}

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
	if hold := e.Jobs.EndHold(call.Job, call.Slot); hold != nil && e.Job(call.Job).Attempt == call.Attempt {
		untilSeen := *hold
		untilSeen.At, untilSeen.Wait, untilSeen.Attempt = e.At, lifecycle.EndAnswerTime, 0
		db.Calls.Put(e.Txn, &untilSeen)
	}
}

// blame makes a held end the failure of one of the job's nodes.
func (e *Executor) blame(by *actor, a *core.Action, job *core.Job) error {
	switch {
	case e.Jobs.EndHold(job.ID, by.Name) == nil:
		return core.Refuse(core.Conflict, "end_not_held", job.DisplayID())
	case job.Result == core.JobCompleted:
		return core.Refuse(core.Conflict, "blame_after_success", job.DisplayID())
	case len(a.Nodes) == 0 || !slices.Contains(e.nodesOf(job), a.Nodes[0]):
		return core.Refuse(core.Invalid, "blame_of_other_node", core.FoldHosts(a.Nodes), job.DisplayID())
	}
	e.Jobs.Blame(e.EditJob(job.ID), a.Nodes[0], db.Shorten(a.Cause, maxCauseBytes), a.Reason)
	return nil
}
