package automations

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestQueuedCommandsAreBounded(t *testing.T) {
	run := core.Action{Stdin: "12345"}
	onNodes := core.Action{Stdin: "12345", OnNode: true}
	for name, c := range map[string]struct {
		by     actor
		action core.Action
		fits   bool
	}{
		"the last run":      {actor{calls: core.MaxCommandCalls - 1}, run, true},
		"one for each node": {actor{calls: core.MaxCommandCalls - 1}, onNodes, false},
		"the last bytes":    {actor{bytes: core.MaxCommandCallBytes - 10}, onNodes, true},
		"one byte too many": {actor{bytes: core.MaxCommandCallBytes - 9}, onNodes, false},
	} {
		dbtest.Want(t, name, c.by.hasRoom(&c.action, 2) == nil, c.fits)
	}
}

func TestActionNeedsItsGrantAndRoomForItsCommand(t *testing.T) {
	e := Executor{Tx: dbtest.Begin()}
	id, node := dbtest.AddJob(e.Tx, core.JobRunning).ID, e.EditNode("n1")
	for _, a := range []core.Action{
		{Kind: core.ActionRun, Command: "site"},
		{Kind: core.ActionDrain, Command: "site", Nodes: []string{"n1"}},
		{Kind: core.ActionNotify, Job: id},
		{Kind: core.ActionSignal, Job: id},
	} {
		by := &actor{Activation: &core.Activation{}, calls: core.MaxCommandCalls}
		dbtest.Want(t, a.Kind, core.CodeOf(e.act(by, &a)), "grant_missing")
		by.Grants = a.Grants()
		dbtest.Want(t, a.Kind, core.CodeOf(e.act(by, &a)), "automation_commands_too_many")
		dbtest.Want(t, "drained", node.Drain, false)
	}
}

func TestEndedRunsAreBounded(t *testing.T) {
	for name, c := range map[string]struct {
		sizes []int
		kept  int
	}{
		"the most input":   {[]int{core.MaxEndedRunBytes}, 1},
		"one byte more":    {[]int{core.MaxEndedRunBytes, 1}, 1},
		"one run too many": {make([]int, core.MaxEndedRuns+1), core.MaxEndedRuns},
	} {
		e := Executor{Tx: dbtest.Begin()}
		var calls []core.CommandCall
		for i, size := range c.sizes {
			calls = append(calls, core.CommandCall{ID: fmt.Sprint(i), Slot: "heal", Command: "site", Stdin: strings.Repeat("x", size)})
		}
		e.keepEnded(calls)
		dbtest.Want(t, name, len(db.EndedCalls.List(e.Txn, nil)), c.kept)
	}
}
