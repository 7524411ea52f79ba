package state

import (
	"fmt"
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// CommandCalls yields the unfinished runs of named commands, oldest first.
func (v *View) CommandCalls() iter.Seq[*core.CommandCall] {
	return tableCalls.all(v.read(), nil)
}

func (e *entry) callsOf(slot string) []*core.CommandCall {
	calls := tableCalls.list(e.txn, nil)
	return slices.DeleteFunc(calls, func(c *core.CommandCall) bool { return c.Slot != slot })
}

// CommandCall returns an unfinished run, or nil.
func (v *View) CommandCall(id string) *core.CommandCall {
	return tableCalls.get(v.read(), []byte(id))
}

func (e *entry) call(id string) *core.CommandCall {
	return tableCalls.get(e.txn, []byte(id))
}

// addCall queues a run, and returns its ID.
func (e *entry) addCall(call core.CommandCall) string {
	e.calls++
	call.ID = e.callID(e.calls)
	if e.has(feature.OperatorActions) {
		call.At = e.at
	}
	tableCalls.put(e.txn, &call)
	return call.ID
}

// callID returns the ID of one of this entry's calls. It includes the number of restores, because the cluster that a
// snapshot comes from has used the same log indexes.
func (e *entry) callID(count uint32) string {
	const indexBits = 48
	number := e.index
	if e.has(feature.RestoredWork) {
		number += uint64(e.restores) << indexBits
	}
	return fmt.Sprintf("%016x%06x", number, count)
}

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
func (e *entry) runCommand(by *actor, a *core.Action, nodes []string) error {
	if at := slices.IndexFunc(nodes, func(name string) bool { return e.node(name) == nil }); at >= 0 {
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
			e.addPowerCall(call, a.Power)
		} else {
			e.addCall(call)
		}
	}
	return nil
}

func (e *entry) finishCalls(c core.FinishCalls) {
	var failed []core.CommandCall
	for _, outcome := range c.Outcomes {
		call := e.call(outcome.ID)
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

func (e *entry) finishCall(call *core.CommandCall, outcome core.CommandOutcome) {
	tableCalls.remove(e.txn, call)
	switch {
	case call.Command == core.EndCommand:
		e.releaseEnd(call.Job)
	case call.Slot == "" && outcome.Error != "":
		e.failReboot(call, outcome.Error)
	case call.Tag != "":
		e.events = append(e.events, core.AutomationEvent{
			Kind: core.EventResult, Slot: call.Slot, Tag: call.Tag, Nodes: call.Nodes, ExitCode: outcome.ExitCode,
			Reason: shorten(outcome.Error, maxMessageBytes), Output: shorten(outcome.Output, core.MaxCommandOutputBytes),
		})
	}
	e.endPowerCall(call)
}
