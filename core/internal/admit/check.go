package admit

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/state"
)

// CheckDeadline refuses a job that could not finish by its deadline even if it started as early as it may.
func CheckDeadline(spec *core.JobSpec, now time.Time) error {
	latest, limited := (&core.Job{Spec: spec}).Latest()
	if !limited || !latest.Before(now) && !latest.Before(spec.On().Begin) {
		return nil
	}
	return core.Refuse(core.Invalid, "deadline_too_early", spec.On().End.UTC().Format(time.RFC3339))
}

// CheckFeasible adds a warning to notes if no registered nodes could ever run a job, or refuses the job.
func CheckFeasible(view *state.View, spec *core.JobSpec, notes []string) ([]string, error) {
	topologies, why := topology.Of(view), view.Rules().WhyInfeasible(*spec, view.Nodes())
	if why == (core.Message{}) {
		why = topologies.WhyInfeasible(view.Rules(), *spec, view.Nodes())
	}
	hasBlocks := func(partition string) bool { return topologies.BlocksOf(partition) != nil }
	if spec.On().ExclusiveTopology && !slices.ContainsFunc(spec.Partitions(), hasBlocks) {
		notes = append(notes, "warning: --exclusive=topo has no effect, because the partition's topology has no blocks")
	}
	return noteInfeasible(view, spec, why, notes)
}

func noteInfeasible(view *state.View, spec *core.JobSpec, why core.Message, notes []string) ([]string, error) {
	switch {
	case why == core.Message{}:
		return notes, nil
	case *view.Rules().JobRules(spec.Partition).RefuseInfeasible:
		return nil, core.Relay(core.Invalid, why.String(), why)
	}
	return append(notes, "warning: "+why.String()+"; the job cannot start until such nodes join the cluster"), nil
}

// CheckShards refuses a job that requests both GPUs and shards, unless "shard" is an ordinary resource in this cluster.
func CheckShards(view *state.View, spec *core.JobSpec) error {
	all := spec.Gres.Plus(spec.On().GresPerTask).Plus(spec.On().GresPerJob)
	if all.Count(core.GresShard) == 0 || all.Count(core.GresGPU) == 0 {
		return nil
	}
	for node := range view.Nodes() {
		if node.Capacity.Shards != "" {
			return core.Refuse(core.Invalid, "gpus_and_shards")
		}
	}
	return nil
}
