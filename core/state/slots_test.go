package state

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// withSlots has the policy "strict" in the partition "gpu", the check "disk", the admission rule "cap" in shadow mode,
// and an empty slot of the rule "old".
func withSlots(t *testing.T) *replica {
	r := withNodes(atLevel(feature.PluginSafety, newReplica(t)))
	r.specify(func(s *core.ClusterSpec) { s.Partitions = append(s.Partitions, core.Partition{Name: "gpu"}) })
	r.install(strict("1.0.0"), "strict")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Partition: "gpu"})
	r.check("disk", core.Routine{Partitions: "gpu"})
	for name, partition := range map[string]string{"cap": core.ShadowSlot, "old": ""} {
		p := plugin(core.PluginAdmission, name, "1.0.0")
		r.install(p, name)
		r.activate(core.ActivatePlugin{Plugin: p.Ref(), Partition: partition})
	}
	r.accepted(core.DeactivatePlugin{Name: "old"})
	return r
}

// resetSlots returns the slots that the last entry has reset.
func (r *replica) resetSlots() (titles []string) {
	for _, kind := range core.PluginKinds() {
		for _, slot := range r.View().PluginSlots(kind) {
			if slot.ResetIndex == r.index {
				titles = append(titles, fmt.Sprint(kind, "/", slot.Name))
			}
		}
	}
	return titles
}

func TestResetReachesOnlyTheSlotsOfItsPlugin(t *testing.T) {
	r := withSlots(t)
	r.accepted(core.ResetPlugin{Name: "disk"})
	want(t, "a check", r.resetSlots(), []string{"check/disk"})
	r.accepted(core.ResetPlugin{Name: "backfill", Fallback: true})
	want(t, "the fallback", r.resetSlots(), []string{"policy/"})
	r.accepted(core.ResetPlugin{Name: "strict"})
	want(t, "a policy", r.resetSlots(), []string{"policy/gpu"})
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0")})
	r.accepted(core.ResetPlugin{Name: "backfill", Fallback: true})
	want(t, "the fallback beside a policy", append(r.resetSlots(), r.View().PluginSlot(core.PluginPolicy, "").Active.Name), []string{"policy/", "strict"})
	signed := strict("1.0.0")
	signed.Signature = "signed"
	r.install(signed, "again")
	want(t, "a new signature", r.resetSlots(), []string{"policy/", "policy/gpu"})
	r.install(signed, "again")
	want(t, "the same", r.resetSlots(), nil)
}

func TestRefusalSaysWhereAPluginIsActive(t *testing.T) {
	r := withSlots(t)
	for c, code := range map[core.DeactivatePlugin]core.Code{
		{Name: "strict"}: "plugin_active_elsewhere", {Name: "disk", Partition: "gpu"}: "check_partition_given",
		{Name: "cap"}: "plugin_not_active", {Name: "other", Partition: "gpu"}: "plugin_not_active",
	} {
		want(t, fmt.Sprint(c), r.code(c), code)
	}
	want(t, "active rules", r.View().ActiveSlots(core.PluginAdmission), []*core.PluginSlot{})
	want(t, "a shadow's event", r.View().PluginEvents("cap", 1)[0].Partition, core.ShadowSlot)
	want(t, "a policy's", r.View().PluginEvents("strict", 1)[0].Partition, "gpu")
	want(t, "a check's", r.View().PluginEvents("disk", 1)[0].Partition, "")
	want(t, "the number of events", len(r.View().PluginEvents("", 2)), 2)
	r.accepted(core.DeactivatePlugin{Name: "strict", Partition: "gpu"})
	want(t, "a rollback of another plugin", r.code(core.RollbackPlugin{Name: "other", Partition: "gpu"}), "plugin_not_active")
	r.accepted(core.RemovePlugin{Plugin: strictRef("1.0.0")})
}

func TestPositionsCountOnlyActivePlugins(t *testing.T) {
	r := withSlots(t)
	activate := func(name string, position uint32) core.Activated {
		return one[core.Activated](r, core.ActivatePlugin{Plugin: core.PluginRef{Name: name, Version: "1.0.0"}, Position: position})
	}
	activate("cap", 0)
	want(t, "position", r.View().PluginSlot(core.PluginAdmission, "cap").Position, 1)
	activate("old", 0)
	for position, unchanged := range []bool{true, true, false} {
		want(t, fmt.Sprint("position ", position), activate("cap", uint32(position)).Unchanged, unchanged)
	}
	r.accepted(core.DeactivatePlugin{Name: "old"})
	want(t, "after the first has gone", r.View().PluginSlot(core.PluginAdmission, "cap").Position, 1)
}

func TestHistoryLeavesOutALargeConfiguration(t *testing.T) {
	for size, kept := range map[int]bool{core.MaxPluginConfigBytes: true, core.MaxPluginConfigBytes + 1: false} {
		r, config := withSlots(t), `{"files":"`+strings.Repeat("x", size-12)+`"}`
		r.Reach(6)
		r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Config: config})
		want(t, "kept", r.View().PluginEvents("strict", 1)[0].Config == config, kept)
	}
}

func TestEditKeepsWhatPluginsNeed(t *testing.T) {
	r := withSlots(t)
	withoutGPU := func() core.Command {
		_, edit := r.changedSpec(func(s *core.ClusterSpec) { s.Partitions = s.Partitions[1:] })
		return edit
	}
	outdated := withoutGPU()
	want(t, "a partition with a policy", r.code(outdated), "partition_has_policy")
	r.edit(func(s *core.ClusterSpec) { s.Partitions[0].Tier = 1 })
	want(t, "after another edit", r.code(outdated), "specification_changed")
	r.accepted(core.DeactivatePlugin{Name: "strict", Partition: "gpu"})
	want(t, "the scope of a check is refused", r.code(withoutGPU()) != "", true)
	r.activate(core.ActivatePlugin{Plugin: core.PluginRef{Name: "disk", Version: "1.0.0"}})
	want(t, "once nothing needs it", r.code(withoutGPU()), "")
	want(t, "a rollback to that scope is refused", r.code(core.RollbackPlugin{Name: "disk"}) != "", true)
	want(t, "edited blocks, after one was removed", len(slices.Collect(r.View().EditedBlocks())), 1)
}

func TestInvalidEditChangesNothing(t *testing.T) {
	r := budgeted(t, func(*core.QOS, *core.Limits, *core.Limits) {})
	r.submit(job())
	for _, change := range []func(*core.ClusterSpec){
		func(s *core.ClusterSpec) { s.Users[0].Accounts[0].Account = "none" },
		func(s *core.ClusterSpec) { s.Accounts[0].Parent = "none" },
	} {
		_, edit := r.changedSpec(change)
		r.refused(core.Invalid, edit)
	}
	r.edit(func(s *core.ClusterSpec) { s.Accounts[0].Shares = 5 })
	r.edit(func(s *core.ClusterSpec) { s.QOS = append(s.QOS, core.QOS{Name: "brief"}) })
	r.edit(func(s *core.ClusterSpec) {
		s.QOS = slices.DeleteFunc(s.QOS, func(q core.QOS) bool { return q.Name == "brief" })
	})
	want(t, "a block that came and went leaves no edit", len(slices.Collect(r.View().EditedBlocks())), 1)
}

func TestSpecificationPlacesItsPlugins(t *testing.T) {
	use := func(name string) core.PluginUse { return core.PluginUse{Name: name, Version: "1.0.0"} }
	r := withSlots(t)
	r.install(plugin(core.PluginPolicy, "fifo", "1.0.0"), "fifo")
	replace := func(global, ofGPU []core.PluginUse) core.Code {
		return r.code(r.replacement(func(s *core.ClusterSpec) { s.Plugins, s.Partitions[0].Plugins = global, ofGPU }))
	}
	want(t, "two policies", replace([]core.PluginUse{use("strict"), use("fifo")}, nil), "second_policy")
	want(t, "an unknown plugin of a partition", replace(nil, []core.PluginUse{use("none")}), "plugin_not_installed")
	want(t, "a check for one partition is refused", replace(nil, []core.PluginUse{use("disk")}) != "", true)
	for _, order := range [][]string{{"old", "cap"}, {"cap", "old"}} {
		want(t, "rules", replace([]core.PluginUse{use(order[0]), use(order[1])}, []core.PluginUse{use("fifo")}), "")
		spec, _ := r.View().Spec()
		want(t, "order", []string{spec.Plugins[0].Name, spec.Plugins[1].Name, spec.Partitions[0].Plugins[0].Name}, append(order, "fifo"))
	}
	activated := r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Config: `{ "depth": 1 }`})
	same := use("strict")
	same.Config = json.RawMessage(`{"depth":1}`)
	for _, source := range [][2]string{{"https://example.org/a", strict("1.0.0").SHA256}, {"https://example.org/b", strict("1.0.0").SHA256}} {
		same.Source, same.SHA256 = source[0], source[1]
		want(t, "source", replace([]core.PluginUse{same}, nil), "")
		active := r.View().PluginSlot(core.PluginPolicy, "").Active
		want(t, "the same activation", []any{active.Index, active.Source}, []any{activated.Index, source[0]})
	}
	same.Config = json.RawMessage(`{"depth":2}`)
	replace([]core.PluginUse{same}, nil)
	want(t, "another configuration", r.View().PluginSlot(core.PluginPolicy, "").Active.Config, `{"depth":2}`)
}

func TestCheckClaimsOnlyNodesThatCanRunIt(t *testing.T) {
	r := withNodes(newReplica(t))
	r.check("burn", core.Routine{When: core.CheckIdle, MaxUnavailable: 9})
	r.check("disk", core.Routine{})
	r.markDown("n2")
	r.setNode("n3", func(n *core.Node) { n.Power.State = core.PoweredDown })
	r.accepted(core.ClaimNodes{Check: "burn", Nodes: []string{"unknown", "n1", "n2", "n3"}})
	claimed := func() (names []string) {
		for node := range r.View().ClaimedNodes() {
			names = append(names, node.Name)
		}
		return names
	}
	r.judge(core.Judgement{Node: "n1", Check: "disk", Release: true})
	r.judge(core.Judgement{Node: "n1", Check: "burn"})
	r.check("other", core.Routine{Select: "rack=none"})
	r.edit(func(s *core.ClusterSpec) { s.Partitions[0].Tier = 1 })
	want(t, "claimed", claimed(), []string{"n1"})
	want(t, "objections without a verdict", r.View().Node("n1").Objections, nil)
	r.judge(core.Judgement{Node: "n1", Check: "burn", Release: true})
	want(t, "released", claimed(), nil)
	want(t, "an unknown node", r.code(core.JudgeNodes{Judgements: []core.Judgement{{Node: "unknown", Check: "burn"}}}), "node_not_found")
	want(t, "nodes in scope", len(slices.Collect(r.View().NodesInScope(core.Routine{}))), 3)
	want(t, "in an empty one", len(slices.Collect(r.View().NodesInScope(core.Routine{Select: "rack=none"}))), 0)
}

func TestNodeChangesWithItsFirstAndLastObjection(t *testing.T) {
	r := withNodes(atLevel(feature.PluginSafety-1, newReplica(t)))
	r.check("a", core.Routine{})
	r.check("b", core.Routine{})
	for i, step := range []struct {
		check      string
		verdict    core.Verdict
		objections int
		changes    bool
	}{
		{"a", core.VerdictFit, 0, false},
		{"a", core.VerdictUnfit, 1, true},
		{"a", core.VerdictUnfit, 1, false},
		{"b", core.VerdictUnfit, 2, false},
		{"a", core.VerdictFit, 1, false},
		{"b", core.VerdictFit, 0, true},
	} {
		r.judge(core.Judgement{Node: "n1", Check: step.check, Verdict: step.verdict})
		node := r.View().Node("n1")
		want(t, fmt.Sprint("step ", i), []any{len(node.Objections), node.ChangedAt.Equal(r.now)}, []any{step.objections, step.changes})
	}
}
