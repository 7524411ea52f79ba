package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestPowerOrdersNeedNodesAndAnAutomationThatObeys(t *testing.T) {
	f := newFixture(t)
	f.refuse = refusing[core.PowerNodes]
	power := func(request string, names ...string) error {
		return errOf(ask(asOperator, automationService{f.server}.Power, &wire.PowerNodesRequest{Names: names, Request: request}))
	}
	coded(t, "no nodes", power("up"), "node_missing")
	coded(t, "an order that reaches the log", power("up", "n1"), injected)
	f.config.CheckPowerOrders = func() error { return core.Refuse(core.Conflict, "runs_missing") }
	coded(t, "an order that would be ignored", power("up", "n1"), "runs_missing")
	coded(t, "a change of addresses alone", power("", "n1"), injected)
}

func TestRunsAreFilteredByIDAndAutomation(t *testing.T) {
	f := newFixture(t)
	f.install(core.PluginAutomation, "idle")
	s := automationService{f.server}
	same(t, "without automations", len(valueOf(ask(asOperator, s.ListRuns, &wire.ListRunsRequest{})).Runs), 0)
	f.config.Runs = func() []core.Run {
		return []core.Run{
			{CommandCall: core.CommandCall{ID: "a", Slot: "mail", Stdin: "+"}},
			{CommandCall: core.CommandCall{ID: "b", Slot: "power"}},
		}
	}
	for _, c := range []struct {
		q    *wire.ListRunsRequest
		runs string
		code core.Code
	}{
		{&wire.ListRunsRequest{}, "ab", ""},
		{&wire.ListRunsRequest{WithInput: true}, "a+b", ""},
		{&wire.ListRunsRequest{Ids: []string{"z", "b"}}, "b", ""},
		{&wire.ListRunsRequest{Ids: []string{"z"}}, "", ""},
		{&wire.ListRunsRequest{Automation: "mail"}, "a", ""},
		{&wire.ListRunsRequest{Automation: "idle"}, "", ""},
		{&wire.ListRunsRequest{Automation: "mistyped"}, "", "plugin_not_installed"},
	} {
		answer, err := ask(asOperator, s.ListRuns, c.q)
		coded(t, c.q.String(), err, c.code)
		got := ""
		for _, run := range answer.GetRuns() {
			call := wire.ToCommandCall(run.GetCall())
			got += call.ID + call.Stdin
		}
		same(t, c.q.String(), got, c.runs)
	}
}

func TestRunsAreOnlySkippedOrReplayed(t *testing.T) {
	f := newFixture(t)
	f.refuse = refusing[core.ControlRuns]
	control := func(verb string, ids ...string) error {
		return errOf(ask(asOperator, automationService{f.server}.ControlRuns, &wire.ControlRunsRequest{Verb: verb, Ids: ids}))
	}
	coded(t, "no runs", control(core.SkipRuns), "runs_missing")
	for verb, want := range map[string]core.Code{core.SkipRuns: injected, core.ReplayRuns: injected, core.SplitRuns: "action_unknown"} {
		coded(t, verb, control(verb, "a"), want)
	}
}
