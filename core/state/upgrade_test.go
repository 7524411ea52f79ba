package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestUpgradeGivesNoTokenARightThatItLacked(t *testing.T) {
	for level, actsFor := range map[uint32]string{5: core.ActsForSelf, 6: ""} {
		r := atLevel(level, newReplica(t))
		r.accepted(core.CreateToken{Token: core.Token{ID: "a", Hash: "b", Role: core.TokenUser, Name: "root", ExpiresAt: r.now.AddDate(0, 1, 0)}})
		r.Reach(wire.FeatureLevel)
		r.apply()
		r.apply()
		want(t, "right", r.View().Token("a").ActsFor, actsFor)
	}
}

func cloudSite(t *testing.T, level uint32) *replica {
	r := atLevel(level, newReplica(t))
	for _, name := range []string{"n1", "n2", "n3", "n4", "n5", "n6"} {
		r.addNode(name, 1, 0)
	}
	r.specify(func(s *core.ClusterSpec) {
		s.Nodes = []core.NodeSpec{{Nodes: "k[1-100]", Cloud: core.CloudNode{CPUs: 2, MemoryMiB: 100}}}
	})
	return r
}

func TestDrainLimitCountsNoNodeThatIsOff(t *testing.T) {
	want(t, "limit at level 6", cloudSite(t, 6).View().Drains().Limit, 53)
	r := cloudSite(t, wire.FeatureLevel)
	want(t, "limit", r.View().Drains().Limit, 3)
	r.automate("power")
	r.accepted(actions(r.View(), "power", core.Action{Kind: core.ActionPower, Power: core.PoweringDown, Nodes: []string{"n1", "n2"}}))
	want(t, "limit with two nodes off", r.View().Drains().Limit, 2)
}

func TestDeclaredCloudNodeStaysInTheCluster(t *testing.T) {
	r := cloudSite(t, 6)
	r.accepted(core.RemoveNodes{Names: []string{"k1"}})
	want(t, "removed at level 6", r.View().Node("k1") == nil, true)
	r.Reach(wire.FeatureLevel)
	r.apply()
	wantCode(t, r.refused(core.Conflict, core.RemoveNodes{Names: []string{"k1"}}), "node_declared")
	r.addNode("k1", 4, 0)
	r.accepted(core.RemoveNodes{Names: []string{"k1"}})
	want(t, "CPUs as declared", r.View().Node("k1").Capacity.CPUs, 2)
	want(t, "power", r.View().Node("k1").Power.State, core.PoweredDown)
}
