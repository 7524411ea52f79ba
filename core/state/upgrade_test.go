package state

import (
	"bytes"
	"fmt"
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

func TestEqualExportsBehaveEqually(t *testing.T) {
	strict := func(s *core.ClusterSpec) { s.Slurm.Strict = true }
	upgraded := atLevel(5, newReplica(t))
	upgraded.specify(strict)
	oldFile, _ := upgraded.View().Spec()
	upgraded.Reach(wire.FeatureLevel)
	upgraded.apply()
	export, index := upgraded.View().Spec()
	fresh := newReplica(t)
	fresh.specify(func(s *core.ClusterSpec) { *s = export })
	want(t, "rules", fresh.View().Rules().JobRules("main"), upgraded.View().Rules().JobRules("main"))
	want(t, "sprio", fresh.View().Rules().SlurmSprio(), upgraded.View().Rules().SlurmSprio())
	want(t, "deny_on_limit", export.Jobs.DenyOnLimit, new(true))
	want(t, "the old file", one[core.SpecReplaced](upgraded, core.ReplaceSpec{Spec: oldFile, Seen: index}).Unchanged, true)

	stores := func(s *core.ClusterSpec) { s.Jobs.StoreFailedEnvironments = new(true) }
	upgraded.specify(func(s *core.ClusterSpec) { s.Jobs.DenyOnLimit, s.Priority.SlurmSprio = new(false), new(true) })
	upgraded.specify(stores)
	fresh = newReplica(t)
	fresh.specify(strict)
	fresh.specify(stores)
	want(t, "rules with the keys set", fresh.View().Rules().JobRules("main"), upgraded.View().Rules().JobRules("main"))
	want(t, "sprio with the key set", []bool{fresh.View().Rules().SlurmSprio(), upgraded.View().Rules().SlurmSprio()}, []bool{true, true})
}

func TestUpgradeKeepsTheDefaultsOfItsRelease(t *testing.T) {
	kept := core.SlurmSettings{PrivateTmpDir: new(true), ForwardInterrupt: new(true), KillAfterTerm: new(false), CoreForEachCPU: new(true)}
	withRootsTokens := kept
	withRootsTokens.RootTokensActForOthers = new(true)
	for level, keys := range map[uint32]core.SlurmSettings{5: kept, 6: withRootsTokens, 7: kept, wire.FeatureLevel: {}} {
		has := func(what string, r *replica, keys core.SlurmSettings) {
			t.Helper()
			export, _ := r.View().Spec()
			want(t, fmt.Sprint("from level ", level, ", ", what), []core.SlurmSettings{export.Slurm, r.View().SlurmSettings()},
				[]core.SlurmSettings{keys, keys})
		}
		r := atLevel(level, newReplica(t))
		r.addNode("n1", 1, 0)
		want(t, "settings before the upgrade", r.View().SlurmSettings(), keys)
		oldFile, _ := r.View().Spec()
		backup := snapshot(t, r.Store)
		atLevel(wire.FeatureLevel, r).apply()
		has("after the upgrade", r, keys)

		restarted, rebuilt := newReplica(t), newReplica(t)
		must(restarted.Restore(bytes.NewReader(snapshot(t, r.Store))))
		has("after a restart", restarted, keys)
		want(t, "digest", restarted.View().Digest(), r.View().Digest())
		rebuilt.restoreState(backup, true)
		has("after a restore", rebuilt, keys)

		r.specify(func(s *core.ClusterSpec) { *s, s.FirstJobID = oldFile, 10 })
		has("after the old file", r, keys)
		opposite := core.SlurmSettings{
			PrivateTmpDir: new(false), ForwardInterrupt: new(false), KillAfterTerm: new(true), RootTokensActForOthers: new(false),
			CoreForEachCPU: new(false),
		}
		r.specify(func(s *core.ClusterSpec) { s.Slurm = opposite })
		has("with other values", r, opposite)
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
