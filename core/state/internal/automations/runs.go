package automations

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// hasRoom returns why an action's command cannot be queued for so many nodes, or nil.
func (by *actor) hasRoom(a *core.Action, nodes int) error {
	if !a.OnNode {
		nodes = 1
	}
	if by.calls+nodes > core.MaxCommandCalls || by.bytes+nodes*len(a.Stdin) > core.MaxCommandCallBytes {
		return core.Refuse(core.Exhausted, "automation_commands_too_many")
	}
	return nil
}

// runCommand queues an action's command. Only the names of existing nodes reach its arguments.
func (e *Executor) runCommand(by *actor, a *core.Action, nodes []string) error {
	if at := slices.IndexFunc(nodes, func(name string) bool { return e.Node(name) == nil }); at >= 0 {
		return core.Refuse(core.NotFound, "node_not_found", nodes[at])
	}
	if err := by.hasRoom(a, len(nodes)); err != nil {
		return err
	}
	lists := nodes
	if !a.OnNode {
		lists = []string{core.FoldHosts(nodes)}
	}
	for _, list := range lists {
		by.calls, by.bytes = by.calls+1, by.bytes+len(a.Stdin)
		call := core.CommandCall{
			Slot: by.Name, Command: a.Command, Tag: a.Tag, Stdin: a.Stdin, Retry: a.Retry, Split: a.Split, Nodes: list, OnNode: a.OnNode,
		}
		if a.Kind == core.ActionPower {
			e.Nodes.AddPowerCall(call, a.Power)
		} else {
			e.Outbox.AddCall(call)
		}
	}
	return nil
}

// FinishCalls takes the outcomes of runs, and ignores those that have ended already.
func (e *Executor) FinishCalls(c core.FinishCalls) {
	var failed []core.CommandCall
	for _, outcome := range c.Outcomes {
		call := e.Outbox.Call(outcome.ID)
		if call == nil {
			continue
		}
		e.finishCall(call, outcome)
		if outcome.Error != "" {
			failed = append(failed, endedAs(call, core.RunFailed, outcome.Error))
		}
	}
	e.keepEnded(failed)
}

func (e *Executor) finishCall(call *core.CommandCall, outcome core.CommandOutcome) {
	db.Calls.Remove(e.Txn, call)
	switch {
	case call.Command == core.EndCommand:
		e.Jobs.ReleaseEnd(call.Job)
	case call.Command == core.CheckCommand:
		e.finishCheck(call, outcome)
	case call.Slot == "" && outcome.Error != "":
		e.Nodes.FailReboot(call, outcome.Error)
	case call.Tag != "":
		e.Events = append(e.Events, core.AutomationEvent{
			Kind: core.EventResult, Slot: call.Slot, Tag: call.Tag, Nodes: call.Nodes, ExitCode: outcome.ExitCode,
			Reason: db.Shorten(outcome.Error, db.MaxMessageBytes), Output: db.Shorten(outcome.Output, core.MaxCommandOutputBytes),
		})
	}
	e.Nodes.EndPowerCall(call)
}

func endedAs(call *core.CommandCall, state core.RunState, why string) core.CommandCall {
	ended := *call
	ended.Ended, ended.Error = state, db.Shorten(why, db.MaxMessageBytes)
	return ended
}

// keepEnded stores failed and skipped runs of named commands, and drops the oldest beyond the bounds.
func (e *Executor) keepEnded(calls []core.CommandCall) {
	calls = slices.DeleteFunc(calls, func(c core.CommandCall) bool { return c.Internal() })
	if len(calls) == 0 || !e.Has(feature.OperatorActions) {
		return
	}
	for _, call := range calls {
		call.At = e.At
		db.EndedCalls.Put(e.Txn, &call)
	}
	kept := db.EndedCalls.List(e.Txn, nil)
	slices.SortStableFunc(kept, func(a, b *core.CommandCall) int { return b.At.Compare(a.At) })
	size := 0
	for i, call := range kept {
		size += len(call.Stdin)
		if i >= core.MaxEndedRuns || size > core.MaxEndedRunBytes || e.At.Sub(call.At) > core.EndedRunLifetime {
			db.EndedCalls.Remove(e.Txn, call)
		}
	}
}

// dropCalls ends unfinished runs. From feature level 6 they are kept as skipped, with the name of the user or the
// deactivated automation in place of an error.
func (e *Executor) dropCalls(calls []*core.CommandCall, by string) {
	var skipped []core.CommandCall
	for _, call := range calls {
		if !e.Has(feature.OperatorActions) {
			db.Calls.Remove(e.Txn, call)
		} else if e.Outbox.Call(call.ID) != nil {
			e.finishCall(call, core.CommandOutcome{ExitCode: -1, Error: string(core.RunSkipped)})
			skipped = append(skipped, endedAs(call, core.RunSkipped, by))
		}
	}
	e.keepEnded(skipped)
}

// ControlRuns skips, replays or splits runs.
func (e *Executor) ControlRuns(c core.ControlRuns) error {
	var unfinished, ended []*core.CommandCall
	for _, id := range slices.Compact(slices.Sorted(slices.Values(c.IDs))) {
		if call := e.Outbox.Call(id); call != nil {
			unfinished = append(unfinished, call)
		} else if call := db.EndedCalls.Get(e.Txn, []byte(id)); call != nil {
			ended = append(ended, call)
		}
	}
	switch c.Verb {
	case core.SkipRuns:
		e.dropCalls(unfinished, c.By)
	case core.ReplayRuns:
		return e.replayCalls(unfinished, ended)
	case core.SplitRuns:
		for _, call := range unfinished {
			e.splitCall(call)
		}
	default:
		return core.Refuse(core.Invalid, "action_unknown", c.Verb)
	}
	return nil
}

func (e *Executor) replayCalls(unfinished, ended []*core.CommandCall) error {
	actors := map[string]*actor{}
	for _, call := range ended {
		if err := e.mayReplay(call, actors); err != nil {
			return err
		}
	}
	for _, call := range ended {
		db.EndedCalls.Remove(e.Txn, call)
	}
	for _, call := range slices.Concat(unfinished, ended) {
		if !call.Internal() {
			again := *call
			again.At, again.Ended, again.Error = e.At, "", ""
			db.Calls.Put(e.Txn, &again)
		}
	}
	return nil
}

// mayReplay returns why an ended run cannot be queued again, or counts it for its automation.
func (e *Executor) mayReplay(call *core.CommandCall, actors map[string]*actor) error {
	if call.Power != "" {
		return core.Refuse(core.Conflict, "run_outdated", call.ID)
	}
	action := core.Action{Kind: core.ActionRun, Command: call.Command, OnNode: call.OnNode, Stdin: call.Stdin}
	slot, grant := e.Plugins.Slot(core.PluginAutomation, call.Slot), action.Grants()[0]
	if slot == nil || slot.Active == nil || !slices.Contains(slot.Active.Grants, grant) {
		return core.Refuse(core.Conflict, "run_not_granted", call.ID, call.Slot, grant)
	}
	if actors[call.Slot] == nil {
		actors[call.Slot] = e.actor(slot)
	}
	by := actors[call.Slot]
	err := by.hasRoom(&action, 1)
	by.calls, by.bytes = by.calls+1, by.bytes+len(call.Stdin)
	return err
}

// splitCall replaces a run by two with half of its lines each, so that a rejected record holds back no others.
func (e *Executor) splitCall(call *core.CommandCall) {
	lines := slices.Collect(strings.Lines(call.Stdin))
	if !call.Split || call.Power != "" || len(lines) < 2 {
		return
	}
	db.Calls.Remove(e.Txn, call)
	for half := range slices.Chunk(lines, (len(lines)+1)/2) {
		part := *call
		part.Stdin = strings.Join(half, "")
		e.Outbox.AddCall(part)
	}
}
