package state

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

var (
	automationNames = []string{"first", "second"}
	actionKinds     = []string{
		core.ActionCancel, core.ActionRequeue, core.ActionHold, core.ActionRelease, core.ActionNotify, core.ActionAnnotate,
		core.ActionDrain, core.ActionResume, core.ActionPower, core.ActionReboot, core.ActionAllow, core.ActionRun,
	}
	operatorKinds = []string{
		core.ActionUpdate, core.ActionSignal, core.ActionSuspend, core.ActionResumeJob, core.ActionSubmit, core.ActionRequeueFinished,
		core.ActionHoldEnd, core.ActionHoldEnd, core.ActionWarn,
	}
	verdictKinds = []string{core.ActionCheck, core.ActionBlame}
)

// activation returns the command that activates an automation with every grant.
func activation(name string) core.ActivatePlugin {
	c := core.ActivatePlugin{
		Plugin: core.PluginRef{Name: name, Version: "1.0.0"}, Grants: []string{"command:site", "node-command:site"}, By: "ann",
	}
	for _, kind := range actionKinds {
		c.Grants = append(c.Grants, "action:"+kind)
	}
	return c
}

func (r *replica) automate(name string) {
	r.install(plugin(core.PluginAutomation, name, "1.0.0"), name)
	r.activate(activation(name))
}

// actions returns a call of an active automation that consumes no event.
func actions(v *View, name string, list ...core.Action) core.ApplyActions {
	at := v.EventCursor(name).Next
	return core.ApplyActions{
		Slot: name, Activation: v.PluginSlot(core.PluginAutomation, name).Active.Index, From: at, To: at, Actions: list,
	}
}

// addAutomationRecords adds a record of each kind that automations bring.
func (r *replica) addAutomationRecords() {
	r.automate("mender")
	r.addNode("faulty", 1, 0)
	id := r.run("faulty")
	r.specify(func(s *core.ClusterSpec) {
		s.Accounts = append(s.Accounts, core.Account{Name: "budgeted"})
		s.Nodes = append(s.Nodes, core.NodeSpec{Nodes: "cloud1", Cloud: core.CloudNode{CPUs: 2, MemoryMiB: 100}})
	})
	r.accepted(actions(r.View(), "mender",
		core.Action{Kind: core.ActionRequeue, Job: id, Ahead: true, KeepSeconds: 60},
		core.Action{Kind: core.ActionReboot, Nodes: []string{"faulty"}, Reason: "memory errors"},
		core.Action{Kind: core.ActionAllow, Account: "budgeted", Resource: "cpu", Seconds: 3600},
		core.Action{Kind: core.ActionRun, Command: "site", Stdin: "{}", Tag: "told", Retry: true},
	))
	r.accepted(core.WantNodes{Names: []string{"cloud1"}})
	v := r.View()
	if v.Job(id).Paused().Recovery.Nodes != "faulty" || v.Node("faulty").Power.Reboot.By == "" || !v.Node("cloud1").Power.Wanted ||
		len(slices.Collect(v.Allowances())) != 1 || len(slices.Collect(v.CommandCalls())) != 1 || v.NextEvent() == 0 {
		r.t.Fatal("a record of automations is missing")
	}
}

// addOperatorRecords adds a record of each kind that feature level 6 brings for automations.
func (r *replica) addOperatorRecords() {
	r.activate(activationAsOperator("mender"))
	r.addNode("ending", 1, 0)
	id := r.submit(job(func(s *core.JobSpec) { s.Account = "again" }))[0]
	r.mustStart(id, "ending")
	r.report(id, core.JobFailed)
	r.accepted(core.ControlRuns{Verb: core.SkipRuns, IDs: []string{slices.Collect(r.View().CommandCalls())[0].ID}, By: "ann"})
	r.accepted(core.WantNodes{Names: []string{"cloud1"}, Jobs: []core.JobID{id}})
	r.accepted(actions(r.View(), "mender",
		core.Action{Kind: core.ActionWarn, Reason: "a shared outage"},
		core.Action{Kind: core.ActionPower, Nodes: []string{"cloud1"}, Power: core.PoweringUp, Command: "site"},
	))
	r.accepted(core.PowerNodes{Names: []string{"cloud1"}, Request: core.PowerDown})
	v := r.View()
	power := v.Node("cloud1").Power
	if !v.Job(id).EndHeld() || len(slices.Collect(v.EndedCalls())) != 1 || v.EventCursor("mender").Warning == "" ||
		power.Call == "" || power.Job == 0 || power.Request == "" {
		r.t.Fatal("a record of automations is missing")
	}
}

func (r *random) automationCommand(v *View) core.Command {
	name, node := pick(r, automationNames), pick(r, nodeNames)
	switch n := r.IntN(100); {
	case v.EventCursor(name) == nil:
		return activation(name)
	case n < 1:
		return core.DeactivatePlugin{Name: name, By: "ann"}
	case n < 5:
		next := pick(r, []string{"", core.RebootThenResume, core.RebootThenDrain})
		return core.RebootNodes{Names: []string{node}, Cancel: n < 3, Reboot: core.Reboot{By: "ann", Next: next}}
	case n < 10:
		return core.WantNodes{Names: []string{node}}
	case n < 25:
		return core.RegisterNode{Name: node, Agent: fmt.Sprint(r.IntN(9)), Capacity: core.Resources{CPUs: 30, MemoryMiB: 3000}}
	case n < 40:
		var c core.FinishCalls
		for call := range v.CommandCalls() {
			if r.IntN(2) == 0 {
				c.Outcomes = append(c.Outcomes, core.CommandOutcome{ID: call.ID, Error: pick(r, []string{"", "failed"})})
			}
		}
		return c
	}
	c := actions(v, name)
	c.To += r.Uint64N(v.NextEvent() - c.From + 1)
	for range r.IntN(4) {
		c.Actions = append(c.Actions, r.action(v))
	}
	return c
}

func (r *random) action(v *View) core.Action {
	a := core.Action{
		Kind: pick(r, actionKinds), Reason: "because", Tag: pick(r, []string{"", "tag"}), Job: r.jobID(v), Key: "key",
		Value: pick(r, []string{"", "1"}), Ahead: r.IntN(2) == 0, KeepSeconds: uint32(r.IntN(9)), Nodes: []string{pick(r, nodeNames)},
		Power:   pick(r, []core.PowerState{core.PoweringDown, core.PoweredDown, core.PoweringUp, core.PoweringUp}),
		Account: pick(r, []string{"top", "low"}), Resource: "cpu", Seconds: r.Int64N(1e6) - 1e5, Remove: r.IntN(3) == 0,
	}
	if allocated := slices.Collect(v.Allocated()); len(allocated) > 0 && r.IntN(2) == 0 {
		a.Job = pick(r, allocated).ID
	}
	if a.Kind == core.ActionRun || a.Kind == core.ActionPower {
		a.Command, a.OnNode = "site", r.IntN(2) == 0
	}
	return a
}

// operatorCommand returns a random command with what feature level 6 has added for automations.
func (r *random) operatorCommand(v *View) core.Command {
	name := pick(r, automationNames)
	switch n := r.IntN(10); {
	case v.EventCursor(name) == nil || !slices.Contains(v.PluginSlot(core.PluginAutomation, name).Active.Grants, "action:hold_end"):
		c := activationAsOperator(name)
		c.Grants = append(c.Grants, "action:"+core.ActionCheck, "action:"+core.ActionBlame)
		return c
	case n < 1:
		orders := []core.PowerRequest{core.PowerUp, core.PowerDown, core.PowerDownASAP, core.PowerDownForce}
		return core.PowerNodes{Names: []string{pick(r, nodeNames)}, Request: pick(r, orders), Reason: "because", By: "ann"}
	case n < 2:
		c := core.ControlRuns{Verb: pick(r, []string{core.SkipRuns, core.ReplayRuns, core.SplitRuns}), By: "ann"}
		for _, call := range slices.AppendSeq(slices.Collect(v.CommandCalls()), v.EndedCalls()) {
			if r.IntN(4) == 0 {
				c.IDs = append(c.IDs, call.ID)
			}
		}
		return c
	}
	a := r.action(v)
	a.Kind, a.Command, a.OnNode, a.Seconds = pick(r, slices.Concat(operatorKinds, verdictKinds)), "", false, r.Int64N(3)
	if job := v.Job(a.Job); a.Kind == core.ActionBlame && job != nil {
		a.Nodes, a.Cause = job.NodeNames(), "gpu"
	}
	if a.Kind == core.ActionSubmit {
		a.Submit = &core.Submission{Spec: job(), Payload: core.Payload{Argv: []string{"true"}}}
	}
	if a.Kind == core.ActionUpdate && v.Job(a.Job) != nil {
		a.Update = &core.UpdateJobs{JobSelection: core.SelectionOf(v.Job(a.Job)), Changes: core.JobChanges{Nice: new(r.Uint32N(9))}}
	}
	return actions(v, name, a)
}

func activationAsOperator(name string) core.ActivatePlugin {
	c := activation(name)
	for _, kind := range slices.Compact(slices.Clone(operatorKinds)) {
		c.Grants = append(c.Grants, "action:"+kind)
	}
	return c
}

// TestRandomActionsKeepTheStateSound applies a random log to a leader, and to a follower that is often replaced by its
// own snapshot.
func TestRandomActionsKeepTheStateSound(t *testing.T) {
	testenv.Slow(t)
	source, r := newRandom(t), atLevel(wire.FeatureLevel, newReplica(t))
	source.limits = true
	r.specify(specifyLimits)
	for _, name := range automationNames {
		r.automate(name)
	}
	follower := r.Store
	for entry := range 1000 {
		if entry%100 == 0 {
			saved := snapshot(t, follower)
			follower = New()
			follower.Reach(wire.FeatureLevel)
			must(follower.Restore(bytes.NewReader(saved)))
		}
		commands := append(source.entry(t, r.View()), source.automationCommand(r.View()), source.operatorCommand(r.View()))
		source.Shuffle(len(commands), func(i, j int) { commands[i], commands[j] = commands[j], commands[i] })
		r.apply(commands...)
		if _, err := follower.Apply(r.index, r.now, encode(t, commands...)); err != nil {
			t.Fatal(err)
		}
		if r.View().Digest() != follower.View().Digest() {
			want(t, "the follower's state", snapshotRecords(t, follower), snapshotRecords(t, r.Store))
			t.Fatalf("the digests differ after entry %d", r.index)
		}
		for _, name := range nodeNames {
			if node := r.View().Node(name); node != nil && node.Power.State != "" && node.Jobs > 0 {
				t.Fatalf("entry %d: node %s is %s and has jobs", r.index, name, node.Power.State)
			}
		}
		for job := range r.View().Jobs() {
			holds := func(name string) bool { return r.View().CommandCall(lifecycle.EndHoldID(job.ID, name)) != nil }
			if held := job.EndHeld(); held != slices.ContainsFunc(automationNames, holds) || held && job.State != core.JobCompleting {
				t.Fatalf("entry %d: job %d is %s, and its end is held: %t", r.index, job.ID, job.State, held)
			}
		}
		if entry%10 == 0 {
			checkInvariants(t, r.View())
			want(t, "sum", r.View().state.Checksum, recount(r.View()))
		}
	}
}

func TestAutomationReleasesOnlyItsOwnHolds(t *testing.T) {
	r := newReplica(t)
	r.automate("mender")
	r.automate("mend")
	ids := r.submit(job(), job(), job(), job())
	own, others, operators := ids[0], ids[1], ids[2]
	act := func(name, kind string, id core.JobID) {
		r.accepted(actions(r.View(), name, core.Action{Kind: kind, Job: id, Reason: "over budget"}))
	}
	act("mend", core.ActionHold, own)
	act("mender", core.ActionHold, others)
	selection := core.JobSelection{Refs: []core.JobRef{{ID: operators}}}
	one[core.Controlled](r, core.HoldJobs{JobSelection: selection, Hold: core.HeldByOperator, By: "root"})
	want(t, "before", r.View().Job(own).Held, core.HeldByOperator)
	var holds []core.Hold
	for _, id := range ids {
		act("mend", core.ActionRelease, id)
		holds = append(holds, r.View().Job(id).Held)
	}
	want(t, "holds", holds, []core.Hold{core.NotHeld, core.HeldByOperator, core.HeldByOperator, core.NotHeld})
	r.addNode("n1", 1, 0)
	r.mustStart(own, "n1")
}
