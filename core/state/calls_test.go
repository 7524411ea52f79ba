package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

func TestCallOfAnAutomationMustBeUpToDate(t *testing.T) {
	r := holdingEnds(t, "mender", "gone")
	r.accepted(core.DeactivatePlugin{Name: "gone"})
	r.install(plugin(core.PluginAutomation, "trial", "1.0.0"), "trial")
	shadow := activation("trial")
	shadow.Partition = core.ShadowSlot
	r.activate(shadow)
	r.submit(job(), job())
	r.consume("mender", 1)
	for name, c := range map[string]struct {
		slot   string
		change func(*core.ApplyActions)
		code   core.Code
	}{
		"up to date":            {"mender", func(*core.ApplyActions) {}, ""},
		"never active":          {"mender", func(c *core.ApplyActions) { c.Slot = "unknown" }, "automation_changed"},
		"deactivated":           {"mender", func(c *core.ApplyActions) { c.Slot = "gone" }, "automation_changed"},
		"another activation":    {"mender", func(c *core.ApplyActions) { c.Activation++ }, "automation_changed"},
		"consumed events":       {"mender", func(c *core.ApplyActions) { c.From-- }, "automation_changed"},
		"backwards":             {"mender", func(c *core.ApplyActions) { c.To-- }, "automation_position_invalid"},
		"past the last event":   {"mender", func(c *core.ApplyActions) { c.To = 3 }, "automation_position_invalid"},
		"an outdated state":     {"mender", func(c *core.ApplyActions) { c.State = []core.StateChange{{Plugin: "mender", Base: 9}} }, "plugin_state_changed"},
		"a shadow that watches": {core.ShadowSlot, func(*core.ApplyActions) {}, ""},
		"a shadow that acts":    {core.ShadowSlot, func(c *core.ApplyActions) { c.Actions = []core.Action{{Kind: core.ActionWarn}} }, "automation_position_invalid"},
	} {
		call := actions(r.View(), c.slot)
		c.change(&call)
		want(t, name, r.code(call), c.code)
	}
	want(t, "granted", r.View().Granted(core.ActionPower), true)
	want(t, "an action that none has", r.View().Granted("other"), false)
	r.accepted(core.DeactivatePlugin{Name: "mender"})
	want(t, "granted to a shadow alone", r.View().Granted(core.ActionPower), false)
}

func TestRefusedActionIsToldToItsAutomation(t *testing.T) {
	r := holdingEnds(t, "mender")
	refusal := core.NewMessage("job_unknown", 7)
	events := r.eventsOf(func() { r.act("mender", core.Action{Kind: core.ActionWarn, Tag: "t", Refusal: refusal}) })
	want(t, "code", events[0].Coded.Code(), refusal.Code())
	for length, kept := range map[int]int{db.MaxMessageBytes: db.MaxMessageBytes, db.MaxMessageBytes + 1: 0} {
		events = r.eventsOf(func() {
			r.act("mender", core.Action{Kind: core.ActionDrain, Nodes: []string{strings.Repeat("x", length)}})
		})
		want(t, "length of the node list", len(events[0].Nodes), kept)
	}
}

func TestAutomationDrainsAndResumesOnlyItsOwnNodes(t *testing.T) {
	r := holdingEnds(t, "mender")
	r.specify(func(s *core.ClusterSpec) { s.DrainLimit.Nodes = most(2) })
	act := func(kind string, nodes ...string) core.Code {
		return r.act("mender", core.Action{Kind: kind, Nodes: nodes, Reason: "hot", Command: "site"})
	}
	r.accepted(core.DrainNode{Name: "n1", Drain: true, By: "ann"})
	want(t, "an operator's drain", act(core.ActionResume, "n1"), "drain_not_owned")
	want(t, "commands", len(r.commands()), 0)
	want(t, "one of two", act(core.ActionDrain, "n1", "n2"), "node_already_drained")
	want(t, "the command's nodes", r.commands()[0].Nodes, "n2")
	want(t, "its own again", act(core.ActionDrain, "n2"), "")
	drains := r.View().Drains()
	want(t, "below the limit", drains.Reached(), false)
	want(t, "a reboot of a drained node", act(core.ActionReboot, "n1"), "")
	drains = r.View().Drains()
	want(t, "at the limit", drains.Reached(), true)
	want(t, "beyond it", act(core.ActionDrain, "n3"), "drain_limit_reached")
	want(t, "its own drain", act(core.ActionResume, "n2"), "")
	want(t, "a limit of none", new(Drains).Reached(), false)
}

func TestCommandGetsOnlyExistingNodes(t *testing.T) {
	r := holdingEnds(t, "mender")
	want(t, "an unknown node", r.act("mender", core.Action{Kind: core.ActionRun, Command: "site", Nodes: []string{"-rf"}}), "node_not_found")
}

func (r *replica) endedRuns() (runs []string) {
	for call := range r.View().EndedCalls() {
		runs = append(runs, call.Stdin+" "+string(call.Ended))
	}
	return runs
}

func (r *replica) controlRuns(verb string) core.Code {
	c := core.ControlRuns{Verb: verb, By: "ann"}
	for _, call := range slices.AppendSeq(r.commands(), r.View().EndedCalls()) {
		c.IDs = append(c.IDs, call.ID)
	}
	return r.code(c)
}

func TestFailedRunsAreKeptForAWeek(t *testing.T) {
	r := holdingEnds(t, "mender")
	run := func(input, failure string, after time.Duration) {
		r.queueCommand("mender", core.Action{Stdin: input})
		r.now = r.now.Add(after - 2*time.Second)
		r.finish(failure)
	}
	run("a", "", time.Minute)
	run("b", "no", time.Minute)
	run("c", "no", core.EndedRunLifetime)
	want(t, "after a week", r.endedRuns(), []string{"b failed", "c failed"})
	run("d", "no", time.Minute)
	want(t, "later", r.endedRuns(), []string{"c failed", "d failed"})
	for _, end := range []func(*replica){
		func(r *replica) { r.finish("no") },
		func(r *replica) { r.accepted(core.DeactivatePlugin{Name: "mender"}) },
	} {
		r = atLevel(feature.OperatorActions-1, newReplica(t))
		r.automate("mender")
		r.queueCommand("mender", core.Action{Stdin: "a"})
		end(r)
		want(t, "below level 6", r.endedRuns(), nil)
	}
}

func TestReplayNeedsAnAutomationThatMayStillRunTheCommand(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*replica)
		code      core.Code
	}{
		"as it was":         {func(*replica) {}, ""},
		"deactivated":       {func(r *replica) { r.accepted(core.DeactivatePlugin{Name: "mender"}) }, "run_not_granted"},
		"without the grant": {func(r *replica) { r.activate(core.ActivatePlugin{Plugin: activation("mender").Plugin}) }, "run_not_granted"},
		"with a power step": {func(r *replica) { r.act("mender", powerStep(core.PoweringDown, "site")); r.finish("no") }, "run_outdated"},
	} {
		r := holdingEnds(t, "mender")
		r.queueCommand("mender", core.Action{Stdin: "a"})
		r.finish("no")
		c.meanwhile(r)
		want(t, name, r.controlRuns(core.ReplayRuns), c.code)
		want(t, name+" is queued", len(r.commands()) == 1, c.code == "")
	}
}

func TestRunIsSplitOnlyIfItMayBeAndHasSeveralLines(t *testing.T) {
	for _, c := range []struct {
		action core.Action
		inputs []string
	}{
		{core.Action{Kind: core.ActionRun, Split: true, Stdin: "a\nb\n"}, []string{"a\n", "b\n"}},
		{core.Action{Kind: core.ActionRun, Split: true}, []string{""}},
		{core.Action{Kind: core.ActionRun, Stdin: "a\nb\n"}, []string{"a\nb\n"}},
		{core.Action{Kind: core.ActionPower, Power: core.PoweringDown, Nodes: []string{"n1"}, Split: true, Stdin: "a\nb\n"}, []string{"a\nb\n"}},
	} {
		r := holdingEnds(t, "mender")
		c.action.Command = "site"
		r.act("mender", c.action)
		r.controlRuns(core.SplitRuns)
		want(t, "inputs", queuedCommands(r.View()), c.inputs)
	}
}

func TestAllowancesBelongToTheirAutomation(t *testing.T) {
	r := budgeted(t, func(qos *core.QOS, account, _ *core.Limits) { qos.Limits.Budget, account.Budget = "cpu=10", "cpu=10" })
	r.automate("other")
	var holders []string
	for h := range r.View().Rules().Budgeted() {
		holders = append(holders, h.Name)
	}
	audited := func() int { return len(r.View().AuditEvents(100, func(*core.AuditEvent) bool { return true })) }
	for i, step := range []struct {
		by     string
		action core.Action
		code   core.Code
		left   []int64
	}{
		{"bank", core.Action{Account: "lab", Resource: "cpu", Remove: true}, "allowance_unknown", nil},
		{"bank", core.Action{Account: "none", Resource: "cpu"}, "allowance_unknown", nil},
		{"bank", core.Action{Account: "lab", Resource: "disk"}, "allowance_unknown", nil},
		{"bank", core.Action{Account: "lab", Resource: "cpu", Seconds: 5}, "", []int64{5}},
		{"bank", core.Action{Account: "lab", Resource: "cpu", Seconds: 2}, "", []int64{7}},
		{"other", core.Action{Account: "lab", Resource: "cpu", Seconds: 2}, "allowance_owned", []int64{7}},
		{"bank", core.Action{Account: "lab", Resource: "cpu", Remove: true}, "", nil},
		{"bank", core.Action{Holder: holders[0], Resource: "cpu", Remove: true}, "budget_unknown", nil},
		{"bank", core.Action{Holder: holders[0], Resource: "mem"}, "budget_unknown", nil},
		{"bank", core.Action{Holder: holders[0], Resource: "cpu", Seconds: 3}, "", []int64{3}},
		{"other", core.Action{Holder: holders[1], Resource: "cpu", Seconds: 3}, "", []int64{3, 3}},
	} {
		step.action.Kind = core.ActionAllow
		before := audited()
		want(t, fmt.Sprint("step ", i), r.act(step.by, step.action), step.code)
		want(t, fmt.Sprint("step ", i, " is audited"), audited() > before, step.code != "" || step.action.Holder == "")
		var left []int64
		for a := range r.View().Allowances() {
			left = append(left, a.Left)
		}
		want(t, fmt.Sprint("after step ", i), left, step.left)
	}
	r.accepted(core.DeactivatePlugin{Name: "bank"})
	want(t, "of the deactivated automation", r.View().Allowance(holders[0], "cpu"), nil)
	want(t, "of the other", r.View().Allowance(holders[1], "cpu").Left, 3)
}
