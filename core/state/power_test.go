package state

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

var powerStates = []core.PowerState{"", core.PoweringDown, core.PoweredDown, core.PoweringUp, core.Rebooting}

// powered has the automation "saver", and n1 with the given power.
func powered(t *testing.T, power core.Power) *replica {
	r := withNodes(newReplica(t))
	r.automate("saver")
	r.setNode("n1", func(n *core.Node) { n.Power = power })
	return r
}

func powerStep(next core.PowerState, command string) core.Action {
	return core.Action{Kind: core.ActionPower, Nodes: []string{"n1"}, Power: next, Command: command}
}

func (r *replica) power() core.Power { return r.View().Node("n1").Power }

func (r *replica) register(agent string) {
	r.accepted(core.RegisterNode{Name: "n1", Agent: agent, Capacity: core.Resources{CPUs: 4}})
}

func TestPowerStepsFollowEachOther(t *testing.T) {
	allowed := map[core.PowerState][]core.PowerState{
		"": {core.PoweringDown}, core.PoweringDown: {core.PoweredDown}, core.PoweredDown: {core.PoweringUp},
		core.PoweringUp: {core.PoweringDown, core.PoweredDown},
	}
	for _, now := range powerStates {
		for _, next := range powerStates[1:] {
			for _, request := range []core.PowerRequest{"", core.PowerDown} {
				r, code := powered(t, core.Power{State: now, Request: request}), core.Code("power_state_conflict")
				if slices.Contains(allowed[now], next) || request != "" && now == core.PoweredDown && next == core.PoweringDown {
					code = ""
				}
				want(t, fmt.Sprintf("%q to %q with the order %q", now, next, request), r.act("saver", powerStep(next, "")), code)
			}
		}
	}
}

func TestOnlyAnIdleNodePowersDown(t *testing.T) {
	released := func(nodes ...string) func(*replica) {
		return func(r *replica) {
			id := r.mustStart(r.submit(job(on(2)))[0], nodes...)
			must(r.cancel(whole(id)))
			r.accepted(core.ReportUsage{Cleared: []core.NodeUsage{{Job: id, Attempt: 1, Node: "n1"}, {Job: id, Attempt: 1, Node: "n2"}}})
		}
	}
	for name, c := range map[string]struct {
		prepare func(*replica)
		code    core.Code
	}{
		"it has a job":            {func(r *replica) { r.mustStart(r.submit(job(on(2)))[0], "n2", "n1") }, "power_state_conflict"},
		"a check has claimed it":  {func(r *replica) { r.setNode("n1", func(n *core.Node) { n.Claim.Check = "burn" }) }, "power_state_conflict"},
		"it still has to report":  {released("n1", "n2"), "power_state_conflict"},
		"another node will do so": {released("n2", "n1"), ""},
	} {
		r := powered(t, core.Power{})
		c.prepare(r)
		want(t, name, r.act("saver", powerStep(core.PoweringDown, "")), c.code)
	}
	r := powered(t, core.Power{})
	r.apply(core.RebootNodes{Names: []string{"n1"}, Reboot: core.Reboot{By: "ann"}}, actions(r.View(), "saver", powerStep(core.PoweringDown, "")))
	want(t, "with a reboot that is due", r.power().State, core.Rebooting)
}

func TestNodeIsOffOnlyOnceItsCommandHasEnded(t *testing.T) {
	r := powered(t, core.Power{})
	r.act("saver", powerStep(core.PoweringDown, "site"))
	want(t, "while it runs", r.act("saver", powerStep(core.PoweredDown, "")), "power_state_conflict")
	want(t, "events", kinds(r.eventsOf(func() { r.finish("") })), "power")
	want(t, "state", r.power().State, core.PoweringDown)
	want(t, "afterwards", r.act("saver", powerStep(core.PoweredDown, "")), "")
	r = powered(t, core.Power{State: core.PoweringDown, Call: "dropped"})
	want(t, "with a command that is gone", r.act("saver", powerStep(core.PoweredDown, "")), "")
	r = atLevel(feature.OperatorActions-1, powered(t, core.Power{}))
	r.act("saver", powerStep(core.PoweringDown, "site"))
	want(t, "below level 6", r.power().Call, "")
}

func TestEndOfAnEarlierPowerCommandChangesNothing(t *testing.T) {
	r := powered(t, core.Power{State: core.PoweredDown})
	r.act("saver", powerStep(core.PoweringUp, "site"))
	r.act("saver", powerStep(core.PoweringDown, "site"))
	calls := r.commands()
	r.accepted(core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: calls[0].ID}, {ID: "unknown"}}})
	want(t, "the node's command", r.power().Call, calls[1].ID)
	r.accepted(core.RemoveNodes{Names: []string{"n1"}})
	r.finish("")
	want(t, "the removed node", r.View().Node("n1"), nil)
}

func TestStepEndsTheOrderThatItFulfils(t *testing.T) {
	for _, c := range []struct {
		now, next    core.PowerState
		before, left core.PowerRequest
	}{
		{"", core.PoweringDown, core.PowerDown, ""},
		{core.PoweredDown, core.PoweringUp, core.PowerDown, core.PowerDown},
		{core.PoweredDown, core.PoweringUp, core.PowerUp, ""},
		{core.PoweringUp, core.PoweringDown, core.PowerUp, core.PowerUp},
		{core.PoweringDown, core.PoweredDown, core.PowerUp, core.PowerUp},
		{core.PoweredDown, "", core.PowerUp, ""},
		{core.PoweringUp, "", core.PowerDown, core.PowerDown},
	} {
		r := powered(t, core.Power{State: c.now, Request: c.before})
		if c.next == "" {
			r.register("new")
		} else {
			r.act("saver", powerStep(c.next, ""))
		}
		want(t, fmt.Sprint(c), r.power(), core.Power{State: c.next, Request: c.left, Since: r.now})
	}
}

func TestPoweringDownResumesADrainedNode(t *testing.T) {
	for name, c := range map[string]struct {
		now, next               core.PowerState
		request                 core.PowerRequest
		setDown, undrain, stays bool
	}{
		"by itself":             {next: core.PoweringDown, stays: true},
		"if the action says so": {next: core.PoweringDown, undrain: true},
		"on an order":           {next: core.PoweringDown, request: core.PowerDown},
		"unless it is set down": {next: core.PoweringDown, request: core.PowerDown, setDown: true, stays: true},
		"another step":          {now: core.PoweredDown, next: core.PoweringUp, request: core.PowerDown, stays: true},
	} {
		r, step := powered(t, core.Power{State: c.now, Request: c.request}), powerStep(c.next, "")
		r.accepted(core.DrainNode{Name: "n1", Drain: true, Down: c.setDown, By: "ann"})
		step.Undrain = c.undrain
		r.act("saver", step)
		want(t, name, r.View().Node("n1").Drain, c.stays)
	}
}

func TestCloudNodeLosesItsAddressWhenItIsOff(t *testing.T) {
	for _, c := range []struct {
		level       uint32
		cloud       string
		next        core.PowerState
		keptAddress string
	}{{6, "n1", core.PoweredDown, ""}, {5, "n1", core.PoweredDown, "a"}, {6, "k1", core.PoweredDown, "a"}, {6, "n1", core.PoweringDown, "a"}} {
		r := atLevel(c.level, powered(t, core.Power{State: core.PoweringUp, Address: "a"}))
		r.specify(func(s *core.ClusterSpec) {
			s.Nodes = []core.NodeSpec{{Nodes: c.cloud, Cloud: core.CloudNode{CPUs: 1, MemoryMiB: 1}}}
		})
		r.act("saver", powerStep(c.next, ""))
		want(t, fmt.Sprint(c), r.power().Address, c.keptAddress)
		want(t, "the registered CPUs", r.View().Node("n1").Capacity.CPUs, 4)
	}
}

func TestDeclaredCloudNodesFollowTheSpecification(t *testing.T) {
	r := powered(t, core.Power{State: core.PoweredDown})
	r.specify(func(s *core.ClusterSpec) {
		s.Nodes = []core.NodeSpec{
			{Nodes: "k1", Cloud: core.CloudNode{CPUs: 2, MemoryMiB: 1, Threads: 1}}, {Nodes: "k2", Cloud: core.CloudNode{CPUs: 2, MemoryMiB: 1, Threads: 2}},
		}
	})
	want(t, "labels with one thread", len(r.View().Node("k1").Labels), 0)
	want(t, "threads", r.View().Node("k2").ThreadsPerCore(), 2)
	r.setNode("k2", func(n *core.Node) { n.Power = core.Power{} })
	r.specify(func(s *core.ClusterSpec) { s.Nodes = nil })
	for name, stays := range map[string]bool{"k1": false, "k2": true, "n1": true} {
		want(t, name, r.View().Node(name) != nil, stays)
	}
}

func TestJobWantsNodesThatAreIdleOrOff(t *testing.T) {
	for _, state := range powerStates {
		r := powered(t, core.Power{State: state})
		id := r.submit(job())[0]
		r.accepted(core.WantNodes{Names: []string{"n1", "unknown"}, Jobs: []core.JobID{id, id}})
		want(t, "wanted when "+string(state), r.View().Wanted(r.View().Node("n1")), state != core.PoweringUp && state != core.Rebooting)
		must(r.cancel(whole(id)))
		want(t, "for a cancelled job", r.View().Wanted(r.View().Node("n1")), false)
	}
	r := powered(t, core.Power{})
	id := r.submit(job())[0]
	want(t, "for a forgotten job", r.View().Wanted(&core.Node{Power: core.Power{Wanted: true, Job: 99}}), false)
	want(t, "for no job", r.View().Wanted(&core.Node{Power: core.Power{Wanted: true}}), true)
	want(t, "no longer", r.View().Wanted(&core.Node{Power: core.Power{Job: id}}), false)
	r.mustStart(id, "n1")
	r.accepted(core.WantNodes{Names: []string{"n1"}})
	want(t, "while it has a job", r.power().Wanted, false)
}

func TestNodeRemembersTheJobForWhichItPowersUp(t *testing.T) {
	r := powered(t, core.Power{State: core.PoweringDown, Wanted: true, Job: 7})
	for _, step := range []core.PowerState{core.PoweredDown, core.PoweringUp} {
		r.act("saver", powerStep(step, ""))
		want(t, string(step), r.power().Job, 7)
	}
	r.register("new")
	want(t, "once it is up", r.power(), core.Power{Since: r.now})
}

func TestRegistrationEndsAPowerState(t *testing.T) {
	for _, c := range []struct {
		state, next core.PowerState
		agent       string
		managed     bool
	}{
		{core.PoweredDown, "", "new", true},
		{core.PoweringUp, "", "new", true},
		{core.PoweringDown, core.PoweringDown, "new", true},
		{core.PoweringDown, "", "new", false},
		{core.Rebooting, "", "new", true},
		{core.Rebooting, core.Rebooting, "agent-n1", false},
	} {
		r := powered(t, core.Power{State: c.state})
		if !c.managed {
			r.accepted(core.DeactivatePlugin{Name: "saver"})
		}
		r.register(c.agent)
		want(t, fmt.Sprint(c), r.power().State, c.next)
	}
}

func TestHeartbeatsAndSilenceOfANodeInAPowerState(t *testing.T) {
	for _, c := range []struct {
		state, next  core.PowerState
		silent, down bool
	}{
		{core.PoweringUp, "", false, false},
		{core.PoweringUp, core.PoweringUp, true, false},
		{core.PoweredDown, core.PoweredDown, false, false},
		{core.PoweredDown, core.PoweredDown, true, false},
		{core.Rebooting, core.Rebooting, false, false},
		{core.Rebooting, "", true, true},
	} {
		r := powered(t, core.Power{State: c.state})
		r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: c.silent}}})
		want(t, fmt.Sprint(c), r.power().State, c.next)
		want(t, fmt.Sprint(c, " is down"), r.View().Node("n1").Down, c.down)
	}
	r := powered(t, core.Power{State: core.PoweredDown})
	r.act("saver", powerStep(core.PoweringUp, "site"))
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1"}}})
	want(t, "while its command runs", r.power().State, core.PoweringUp)
}

func TestRebootLeavesTheNodeAsItWasAsked(t *testing.T) {
	for next, drained := range map[string][2]bool{"": {false, true}, core.RebootThenResume: {false, false}, core.RebootThenDrain: {true, true}} {
		for i, before := range []bool{false, true} {
			r := powered(t, core.Power{})
			r.accepted(core.DrainNode{Name: "n1", Drain: before})
			r.accepted(core.RebootNodes{Names: []string{"n1"}, Reboot: core.Reboot{By: "ann", Next: next}})
			r.finish("")
			r.register("new")
			want(t, fmt.Sprint(next, before), r.View().Node("n1").Drain, drained[i])
		}
	}
	r := powered(t, core.Power{})
	r.run("n1")
	r.accepted(core.RebootNodes{Names: []string{"n1"}, Reboot: core.Reboot{By: "ann"}})
	r.register("new")
	want(t, "a restart of the agent while it waits", r.power().Reboot.By, "ann")
	r.accepted(core.RebootNodes{Names: []string{"n1"}, Reboot: core.Reboot{By: "ann"}, Cancel: true})
	want(t, "a cancelled reboot", r.power().Reboot, core.Reboot{})
}

func TestFailedRebootDrainsItsNode(t *testing.T) {
	drain := func(by string) func(*replica) {
		return func(r *replica) { r.accepted(core.DrainNode{Name: "n1", Drain: true, Reason: "earlier", By: by}) }
	}
	for name, c := range map[string]struct {
		meanwhile func(*replica)
		reason    string
	}{
		"in service":         {func(*replica) {}, "reboot failed: no"},
		"drained by its own": {drain("ann"), "reboot failed: no"},
		"drained by another": {drain("bob"), "earlier"},
		"silent since":       {func(r *replica) { r.markDown("n1") }, ""},
		"in its next reboot": {func(r *replica) { r.setNode("n1", func(n *core.Node) { n.Agent = "new" }) }, ""},
	} {
		r := powered(t, core.Power{Reboot: core.Reboot{By: "ann"}})
		call := r.commands()[0]
		c.meanwhile(r)
		r.accepted(core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: call.ID, Error: "no"}}})
		want(t, name, r.View().Node("n1").DrainReason, c.reason)
	}
	r := powered(t, core.Power{Reboot: core.Reboot{By: "ann"}})
	r.accepted(core.RemoveNodes{Names: []string{"n1"}})
	r.finish("no")
	want(t, "a removed node", r.View().Node("n1"), nil)
}
