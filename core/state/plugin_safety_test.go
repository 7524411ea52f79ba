package state

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func TestRollbackRestoresPositionAndOnFailure(t *testing.T) {
	for level, order := range map[uint32][]string{4: {"b@1.0.0 1", "a@1.0.0 2"}, 5: {"a@1.0.0 1", "b@1.0.0 2"}} {
		r := newReplica(t)
		r.Reach(level)
		a, b := plugin(core.PluginAdmission, "a", "1.0.0"), plugin(core.PluginAdmission, "b", "1.0.0")
		r.install(a, "a")
		r.install(b, "b")
		r.activate(core.ActivatePlugin{Plugin: a.Ref()})
		r.activate(core.ActivatePlugin{Plugin: b.Ref()})
		r.activate(core.ActivatePlugin{Plugin: b.Ref(), Position: 1})
		one[core.Activated](r, core.RollbackPlugin{Name: "b"})
		want(t, fmt.Sprint("order at level ", level), r.order(core.PluginAdmission), order)
		if level < feature.PluginSafety {
			continue
		}
		r.activate(core.ActivatePlugin{Plugin: a.Ref(), OnFailure: "deny"})
		r.accepted(core.DeactivatePlugin{Name: "a"})
		one[core.Activated](r, core.RollbackPlugin{Name: "a"})
		want(t, "order after a deactivation", r.order(core.PluginAdmission), order)
		spec, _ := r.View().Spec()
		want(t, "on_failure", spec.Plugins[0].OnFailure, "deny")
	}
}

func TestShadowCheckLeavesTheActiveOneAlone(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 4, 0)
	r.addNode("n2", 4, 0)
	r.check("disk", core.Routine{})
	r.judge(core.Judgement{Node: "n1", Check: "disk", Verdict: core.VerdictUnfit, Reason: "full"})
	shadow := core.ActivatePlugin{Plugin: core.PluginRef{Name: "disk", Version: "1.0.0"}, Partition: core.ShadowSlot}
	r.activate(shadow)
	r.judge(core.Judgement{Node: "n2", Check: core.ShadowSlot, Verdict: core.VerdictUnfit, Reason: "full"})
	shadow.Routine.Select = "nowhere"
	r.activate(shadow)
	r.addNode("n1", 4, 0) // registering enforces the scopes
	r.check("memory", core.Routine{})
	want(t, "drained", r.View().Drains().Nodes, 1)
	want(t, "order", r.order(core.PluginCheck), []string{"disk@1.0.0 0", "disk@1.0.0 1", "memory@1.0.0 2"})
	spec, _ := r.View().Spec()
	want(t, "in the specification", len(spec.Plugins), 2)
	r.accepted(core.DeactivatePlugin{Name: "disk", Partition: core.ShadowSlot})
	want(t, "order", r.order(core.PluginCheck), []string{"disk@1.0.0 1", "memory@1.0.0 2"})
	shadow.Routine.When = core.CheckIdle
	r.refused(core.Invalid, shadow)
}

func TestDrainLimitBoundsVerdicts(t *testing.T) {
	for _, c := range []struct {
		level   uint32
		limit   core.DrainLimit
		drained int
	}{
		{4, core.DrainLimit{}, 7},
		{5, core.DrainLimit{}, 4},
		{5, core.DrainLimit{Percent: new(uint32(100))}, 7},
		{5, core.DrainLimit{Percent: new(uint32(30)), Nodes: new(uint32(5))}, 3},
		{5, core.DrainLimit{Nodes: new(uint32(0))}, 1}, // the automation's
	} {
		r := newReplica(t)
		r.Reach(c.level)
		one[core.SpecReplaced](r, core.ReplaceSpec{Spec: core.ClusterSpec{DrainLimit: c.limit}})
		r.check("disk", core.Routine{})
		var all core.JudgeNodes
		for i := range 7 {
			r.addNode(fmt.Sprint("n", i), 4, 0)
			all.Judgements = append(all.Judgements, core.Judgement{Node: fmt.Sprint("n", i), Check: "disk", Verdict: core.VerdictUnfit})
		}
		r.apply(core.DrainNode{Name: "n6", Drain: true, By: "plugin:heal"}, all)
		want(t, "drained", r.View().Drains().Nodes, c.drained)
		want(t, "objections to a drained node", len(r.View().Node("n6").Objections), 1)
		if c.drained == 4 {
			r.accepted(core.JudgeNodes{Judgements: []core.Judgement{{Node: "n0", Check: "disk", Verdict: core.VerdictFit}, all.Judgements[5]}})
			want(t, "in the place of a recovered node", r.View().Node("n5").State(), core.NodeDrained)
		}
	}
}

func TestSignatureMakesAnActivePluginLoadAgain(t *testing.T) {
	r := newReplica(t)
	signed := strict("1.0.0")
	r.install(signed, "u1")
	r.activate(core.ActivatePlugin{Plugin: signed.Ref()})
	signed.Signature = "signed"
	one[core.Installed](r, core.InstallPlugin{Plugin: signed})
	want(t, "reset", r.View().PluginSlot(core.PluginPolicy, "").ResetIndex, r.index)
}
