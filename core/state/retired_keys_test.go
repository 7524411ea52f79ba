package state

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

// retiredBlocks returns the blocks that have retired keys or keep their effective values.
func retiredBlocks(spec core.ClusterSpec) core.ClusterSpec {
	return core.ClusterSpec{Jobs: spec.Jobs, Priority: spec.Priority, Slurm: spec.Slurm}
}

func TestUpgradeWritesTheEffectiveValuesOnce(t *testing.T) {
	strict := func(s *core.ClusterSpec) { s.Slurm.Strict = true }
	ownDefaults := core.ClusterSpec{
		Jobs:     core.JobRules{Requeue: new(false), RefuseInfeasible: new(false), DenyOnLimit: new(true)},
		Priority: core.PriorityRules{ProrateShards: new(true)},
	}
	for name, c := range map[string]struct {
		founded uint32
		set     func(*core.ClusterSpec) // nil: the cluster has no specification
		want    core.ClusterSpec
	}{
		"new":             {wire.FeatureLevel, nil, core.ClusterSpec{}},
		"strict":          {9, strict, core.ClusterSpec{}},
		"never specified": {9, nil, ownDefaults},
		"that requeues its victims": {9, func(s *core.ClusterSpec) { s.Partitions[0].Preempt = core.PreemptRequeue }, core.ClusterSpec{
			Jobs:     core.JobRules{RefuseInfeasible: new(false), DenyOnLimit: new(true)},
			Priority: ownDefaults.Priority,
		}},
		"with written values": {9, func(s *core.ClusterSpec) {
			s.Jobs = core.JobRules{Requeue: new(true), DenyOnLimit: new(false), RefuseInfeasible: new(true), PreferMostNodes: new(false)}
			s.Slurm.KillAfterTerm = new(false)
		}, core.ClusterSpec{
			Jobs:     core.JobRules{Requeue: new(true), DenyOnLimit: new(false), RefuseInfeasible: new(true)},
			Priority: ownDefaults.Priority,
		}},
		"strict since level 5": {5, strict, core.ClusterSpec{Jobs: core.JobRules{DenyOnLimit: new(true), StoreFailedEnvironments: new(false)}}},
		"strict since level 6": {6, strict, core.ClusterSpec{
			Jobs:  core.JobRules{StoreFailedEnvironments: new(false)},
			Slurm: core.SlurmSettings{RootTokensActForOthers: new(true)},
		}},
	} {
		for _, steps := range [][]uint32{{wire.FeatureLevel}, {max(feature.Served, c.founded), wire.FeatureLevel}} {
			t.Run(name, func(t *testing.T) {
				has := func(when string, r *replica, keys core.ClusterSpec) {
					t.Helper()
					spec, _ := r.View().Spec()
					want(t, when, retiredBlocks(spec), keys)
				}
				r := atLevel(c.founded, newReplica(t))
				r.addNode("n1", 1, 0)
				if c.set != nil {
					r.specify(c.set)
				}
				backup := snapshot(t, r.Store)
				want(t, "as a backup shows it", retiredBlocks(r.View().UpgradedSpec(c.founded)), c.want)
				for _, level := range steps {
					atLevel(level, r).apply()
				}
				has("after the upgrade", r, c.want)
				r.reloaded()
				has("after a restart", r, c.want)

				rebuilt := newReplica(t)
				rebuilt.restoreState(backup, true)
				has("after a restore", rebuilt, c.want)

				r.specify(func(s *core.ClusterSpec) {
					s.Jobs, s.Priority, s.Slurm = core.JobRules{RecountLicenses: new(false)}, core.PriorityRules{}, core.SlurmSettings{Strict: true}
				})
				r.reloaded()
				has("after a file that omits them", r, core.ClusterSpec{})
				want(t, "rules then", r.View().Rules().JobRules(""), newReplica(t).View().Rules().JobRules(""))
			})
		}
	}
}

func TestUpgradeKeepsTheRecordOfEdits(t *testing.T) {
	r := atLevel(feature.Served, newReplica(t))
	r.edit(func(s *core.ClusterSpec) {
		s.Slurm.Strict = true
		s.Partitions = append(s.Partitions, core.Partition{Name: "extra", Jobs: core.JobRules{PreferMostNodes: new(false), CPUsPerGPU: 2}})
	})
	atLevel(wire.FeatureLevel, r).apply()
	r.reloaded()
	var edited []string
	for block := range r.View().EditedBlocks() {
		edited = append(edited, block.BlockKey.String())
	}
	want(t, "edited", edited, []string{"partition extra"})
	spec, _ := r.View().Spec()
	at := slices.IndexFunc(spec.Partitions, func(p core.Partition) bool { return p.Name == "extra" })
	want(t, "the edited partition", spec.Partitions[at].Jobs, core.JobRules{CPUsPerGPU: 2})
	want(t, "other keys", retiredBlocks(spec), core.ClusterSpec{})
}

func TestQueuedJobWithoutAMemoryLimitGetsNoWholeNode(t *testing.T) {
	r := atLevel(feature.Served, newReplica(t))
	r.addNode("n1", 4, 1000)
	r.specify(func(s *core.ClusterSpec) { s.Partitions = append(s.Partitions, core.Partition{Name: "extra"}) })
	zero := job(onTerms(core.Terms{AllMemory: true, Partitions: core.DefaultPartition + ",extra"}))
	start := func(id core.JobID) uint64 {
		want(t, "started", r.plan(core.Start{Job: id, Partition: "extra", Nodes: []string{"n1"}}).Started, []core.JobID{id})
		defer r.report(id, core.JobCompleted)
		return r.View().Job(id).Placements[0].Resources.MemoryMiB
	}
	queued := r.submit(zero)[0]
	atLevel(wire.FeatureLevel, r).apply()
	want(t, "memory of the queued job", start(queued), 0)
	want(t, "memory of a later one", start(r.submit(zero)[0]), 1000)
}

func TestNewClusterRecordsUsageWithoutASpecification(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	want(t, "billing", r.View().state.Billing, true)
	r.reloaded()
	want(t, "billing after a restart", r.View().state.Billing, true)
}
