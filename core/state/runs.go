package state

import (
	"iter"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// EndedCalls yields the failed and skipped runs that are kept, oldest first.
func (v *View) EndedCalls() iter.Seq[*core.CommandCall] {
	return tableEndedCalls.all(v.read(), nil)
}

func endedAs(call *core.CommandCall, state core.RunState, why string) core.CommandCall {
	ended := *call
	ended.Ended, ended.Error = state, shorten(why, maxMessageBytes)
	return ended
}

// keepEnded stores failed and skipped runs of named commands, and drops the oldest beyond the bounds.
func (e *entry) keepEnded(calls []core.CommandCall) {
	calls = slices.DeleteFunc(calls, func(c core.CommandCall) bool { return c.Internal() })
	if len(calls) == 0 || !e.has(feature.OperatorActions) {
		return
	}
	for _, call := range calls {
		call.At = e.at
		tableEndedCalls.put(e.txn, &call)
	}
	kept := tableEndedCalls.list(e.txn, nil)
	slices.SortStableFunc(kept, func(a, b *core.CommandCall) int { return b.At.Compare(a.At) })
	size := 0
	for i, call := range kept {
		size += len(call.Stdin)
		if i >= core.MaxEndedRuns || size > core.MaxEndedRunBytes || e.at.Sub(call.At) > core.EndedRunLifetime {
			tableEndedCalls.remove(e.txn, call)
		}
	}
}

// dropCalls ends unfinished runs. From feature level 6 they are kept as skipped, with the name of the user or the
// deactivated automation in place of an error.
func (e *entry) dropCalls(calls []*core.CommandCall, by string) {
	var skipped []core.CommandCall
	for _, call := range calls {
		if !e.has(feature.OperatorActions) {
			tableCalls.remove(e.txn, call)
		} else if e.call(call.ID) != nil {
			e.finishCall(call, core.CommandOutcome{ExitCode: -1, Error: string(core.RunSkipped)})
			skipped = append(skipped, endedAs(call, core.RunSkipped, by))
		}
	}
	e.keepEnded(skipped)
}

func (e *entry) controlRuns(c core.ControlRuns) error {
	var unfinished, ended []*core.CommandCall
	for _, id := range slices.Compact(slices.Sorted(slices.Values(c.IDs))) {
		if call := e.call(id); call != nil {
			unfinished = append(unfinished, call)
		} else if call := tableEndedCalls.get(e.txn, []byte(id)); call != nil {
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

func (e *entry) replayCalls(unfinished, ended []*core.CommandCall) error {
	actors := map[string]*actor{}
	for _, call := range ended {
		if err := e.mayReplay(call, actors); err != nil {
			return err
		}
	}
	for _, call := range ended {
		tableEndedCalls.remove(e.txn, call)
	}
	for _, call := range slices.Concat(unfinished, ended) {
		if !call.Internal() {
			again := *call
			again.At, again.Ended, again.Error = e.at, "", ""
			tableCalls.put(e.txn, &again)
		}
	}
	return nil
}

// mayReplay returns why an ended run cannot be queued again, or counts it for its automation.
func (e *entry) mayReplay(call *core.CommandCall, actors map[string]*actor) error {
	if call.Power != "" {
		return core.Refuse(core.Conflict, "run_outdated", call.ID)
	}
	action := core.Action{Kind: core.ActionRun, Command: call.Command, OnNode: call.OnNode, Stdin: call.Stdin}
	slot, grant := e.slot(core.PluginAutomation, call.Slot), action.Grants()[0]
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
func (e *entry) splitCall(call *core.CommandCall) {
	lines := slices.Collect(strings.Lines(call.Stdin))
	if !call.Split || call.Power != "" || len(lines) < 2 {
		return
	}
	tableCalls.remove(e.txn, call)
	for half := range slices.Chunk(lines, (len(lines)+1)/2) {
		part := *call
		part.Stdin = strings.Join(half, "")
		e.addCall(part)
	}
}
