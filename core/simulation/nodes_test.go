package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestFaultsOfUnknownNodesAreSpreadOverTheCluster(t *testing.T) {
	for name, c := range map[string]struct{ names, want []string }{
		"own names":     {names: []string{"n2", "n1"}, want: []string{"n2", "n1"}},
		"one is not":    {names: []string{"other", "n1", "other"}, want: []string{"n1", "n2", "n1"}},
		"the last only": {names: []string{"n2", "other"}, want: []string{"n1", "n2"}},
	} {
		var faults []Fault
		for i, node := range c.names {
			faults = append(faults, faultOf(node, time.Duration(i+1)*week, 9*week))
		}
		s := begun(t, workloadOf(), siteWith(t, "", Operations{Faults: faults}))
		var got []string
		for _, e := range s.ops.nodes.events[:len(faults)] {
			got = append(got, e.node)
		}
		expect(t, name, got, c.want)
	}
}

func TestDrainLimitHoldsBackAFailureUntilItHasRoom(t *testing.T) {
	faults := []Fault{faultOf("n1", day, 2*week), faultOf("n2", week, 3*week), faultOf("n000003", week, 8*day)}
	site := siteWith(t, "drain_limit { nodes = 1 }", Operations{Faults: faults})
	site.Nodes[0].Count = 3
	s := begun(t, workloadOf(), site)
	for _, step := range []struct {
		until   time.Duration
		failing []string
		unheard int
	}{
		{until: day, failing: []string{"n1"}},
		{until: week, failing: []string{"n1"}, unheard: 2},
		{until: 8 * day, failing: []string{"n1"}, unheard: 1},
		{until: 2 * week, failing: []string{"n2"}},
		{until: 3 * week},
	} {
		runUntil(t, s, step.until)
		var failing []string
		for node := range s.store.View().Nodes() {
			if objection := node.Objection(faultCheck); objection != nil {
				failing = append(failing, node.Name)
				expect(t, "the reason", objection.Reason, "simulated fault")
			}
		}
		expect(t, "the failing nodes after "+step.until.String(), failing, step.failing)
		expect(t, "the failures that are held back", len(s.ops.nodes.unheard), step.unheard)
	}
}

func TestCrashedNodeReturnsWithANewAgent(t *testing.T) {
	site := siteWith(t, "", Operations{Faults: []Fault{faultOf("n1", day, week)}, Crash: true})
	site.Identities[0].Labels = map[string]string{"rack": "a"}
	s := begun(t, workloadOf(), site)
	runUntil(t, s, day)
	crashed := *s.store.View().Node("n1")
	expect(t, "the reason", crashed.DownReason, "simulated fault")
	runUntil(t, s, week)
	repaired := s.store.View().Node("n1")
	expect(t, "down", repaired.Down, false)
	expect(t, "the labels", repaired.Labels, site.Identities[0].Labels)
	if crashed.Agent == "" || repaired.Agent == "" || crashed.Agent == repaired.Agent {
		t.Errorf("the agent was %q and is %q, want two different ones", crashed.Agent, repaired.Agent)
	}
}

func TestNodeFailsTheChecksOfItsTrouble(t *testing.T) {
	o := &operations{Operations: &Operations{}}
	o.nodes.open, o.nodes.outages = map[string]int{"both": 1}, map[string]int{"both": 1}
	expect(t, "a healthy node", o.FailingChecks("healthy"), nil)
	expect(t, "a fault and an outage", o.FailingChecks("both"), []string{faultCheck, outageCheck})
	o.Crash = true
	expect(t, "a crash and an outage", o.FailingChecks("both"), []string{outageCheck})
}

func TestDrainIsNeedlessAfterAnHourOnAnIdleHealthyNode(t *testing.T) {
	const byAutomation = core.PluginUserPrefix + "heal"
	for name, c := range map[string]struct {
		node  core.Node
		after time.Duration
		want  int
	}{
		"for an hour":    {node: core.Node{DrainedBy: byAutomation}, after: hour, want: 1},
		"for less":       {node: core.Node{DrainedBy: byAutomation}, after: hour - 1},
		"by an operator": {node: core.Node{DrainedBy: "root"}, after: week},
		"with a job":     {node: core.Node{DrainedBy: byAutomation, Jobs: 1}, after: week},
		"rebooting":      {node: core.Node{DrainedBy: byAutomation, Power: core.Power{State: core.Rebooting}}, after: week},
		"faulty":         {node: core.Node{DrainedBy: byAutomation, Name: "faulty"}, after: week},
	} {
		s := begun(t, workloadOf(), siteWith(t, "", Operations{}))
		s.ops.noteDrain(&core.Node{Name: c.node.Name, DrainedBy: byAutomation})
		s.ops.nodes.open["faulty"], s.now = 1, s.now.Add(c.after)
		s.ops.noteDrain(&c.node)
		s.ops.countNeedlessDrains()
		expect(t, name, s.ops.totals.HealthyDrained, c.want)
	}
}

func TestNodeBootsAfterTheBootTimeUnlessItHasCrashed(t *testing.T) {
	for name, c := range map[string]struct {
		power  core.Power
		crash  bool
		faults int
		want   time.Duration
	}{
		"on":               {want: none},
		"powering up":      {power: core.Power{State: core.PoweringUp, Since: onDay(7)}, crash: true, want: week + hour},
		"with a fault":     {power: core.Power{State: core.Rebooting, Since: onDay(7)}, faults: 1, want: week + hour},
		"crashed":          {power: core.Power{State: core.Rebooting, Since: onDay(7)}, faults: 1, crash: true, want: none},
		"after its repair": {power: core.Power{State: core.Rebooting, Since: epoch}, want: week},
	} {
		o := &operations{Operations: &Operations{Boot: hour, Crash: c.crash}, s: &simulation{epoch: epoch, now: onDay(7)}}
		o.nodes.open = map[string]int{"n1": c.faults}
		expect(t, name, o.bootEnd(&core.Node{Name: "n1", Power: c.power}), c.want)
	}
}

func TestOperatorResumesANodeOnlyAtItsRepair(t *testing.T) {
	for name, c := range map[string]struct {
		faults  []Fault
		drainAt time.Duration
		want    bool
	}{
		"drained during the fault": {faults: []Fault{faultOf("n1", day, week)}, drainAt: day},
		"drained after the repair": {faults: []Fault{faultOf("n1", day, 2*day)}, drainAt: 3 * day, want: true},
		"faulty again at once": {
			faults:  []Fault{faultOf("n1", day, week), faultOf("n1", week, 9*week)},
			drainAt: day,
			want:    true,
		},
	} {
		w := workloadOf()
		w.Outages = []core.Outage{{Node: "n1", Start: epoch.Add(c.drainAt)}}
		s := begun(t, w, siteWith(t, "", Operations{Faults: c.faults}))
		runUntil(t, s, 2*week)
		expect(t, name+": still drained", s.store.View().Node("n1").Drain, c.want)
	}
}

// An automation probes n1 when its fault begins, and when it ends.
func TestCommandsAndChecksFailOnlyOnAFaultyNode(t *testing.T) {
	var results []string
	probe := func(tag string) []abi.Action {
		return []abi.Action{
			{Kind: abi.ActionRun, Tag: tag + " on the node", Command: "probe", Nodes: []string{"n1"}, OnNode: true},
			{Kind: abi.ActionRun, Tag: tag + " on the controller", Command: "probe", Nodes: []string{"n1"}},
			{Kind: abi.ActionCheck, Tag: tag + " check", Nodes: []string{"n1"}},
		}
	}
	prober := commander{reactor: func(e *abi.Event) []abi.Action {
		if e.Kind == abi.EventUnhealthy || e.Kind == abi.EventHealthy {
			return probe(e.Kind)
		}
		if e.Tag != "" && (e.Kind == abi.EventRefused || e.ExitCode != 0 || len(e.Faults) > 0) {
			results = append(results, e.Tag)
		}
		return nil
	}}
	ops := Operations{Automations: []Automation{prober}, Faults: []Fault{faultOf("n1", day, week)}}
	got := replay(t, workloadOf(testJob{submit: 2 * week}), siteWith(t, "", ops))
	expect(t, "the failures", results, []string{"unhealthy on the node", "unhealthy check"})
	expect(t, "the actions", got.Operations.Actions, 6)
}

// commander is a reactor that may run the command "probe".
type commander struct{ reactor }

func (c commander) Manifest() abi.Manifest {
	m := c.reactor.Manifest()
	m.Grants = append(m.Grants, abi.GrantCommandPrefix+"probe", abi.GrantNodeCommandPrefix+"probe")
	return m
}
