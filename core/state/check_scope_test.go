package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestNodeThatLeavesTheScopeIsReleased(t *testing.T) {
	disk := core.PluginRef{Name: "disk", Version: "1.0.0"}
	for name, leave := range map[string]func(*replica){
		"labels":    func(r *replica) { r.addNode("n1", 4, 0) },
		"partition": func(r *replica) { r.specify(func(s *core.ClusterSpec) { s.Partitions[0].Nodes = "n2" }) },
		"activation": func(r *replica) {
			r.activate(core.ActivatePlugin{Plugin: disk, Routine: core.Routine{When: core.CheckIdle, Select: "rack=b"}})
		},
	} {
		r := newReplica(t)
		r.accepted(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 4}, Labels: map[string]string{"rack": "a"}})
		r.check("disk", core.Routine{When: core.CheckIdle, Partitions: core.DefaultPartition, Select: "rack=a"})
		hold := func() {
			r.judge(core.Judgement{Node: "n1", Check: "disk", Verdict: core.VerdictUnfit, Reason: "full"})
			r.accepted(core.ClaimNodes{Check: "disk", Nodes: []string{"n1"}})
		}
		held := func() []bool {
			node := r.View().Node("n1")
			return []bool{node.Objection("disk") != nil, node.Claim.Check != ""}
		}
		hold()
		want(t, name+": in scope", held(), []bool{true, true})
		leave(r)
		want(t, name+": out of scope", held(), []bool{false, false})
		hold()
		want(t, name+": after a late verdict", held(), []bool{false, false})
		r.refused(core.Invalid, core.ActivatePlugin{Plugin: disk, Routine: core.Routine{Partitions: "absent"}})
		r.refused(core.Invalid, core.ActivatePlugin{Plugin: disk, Routine: core.Routine{Select: "a*2"}})
	}
}
