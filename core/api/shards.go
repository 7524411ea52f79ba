package api

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// checkShards refuses a job that requests both GPUs and shards, unless "shard" is an ordinary resource in this cluster.
func checkShards(view *state.View, spec *core.JobSpec) error {
	all := spec.Gres.Plus(spec.On().GresPerTask).Plus(spec.On().GresPerJob)
	if all.Count(core.GresShard) == 0 || all.Count(core.GresGPU) == 0 {
		return nil
	}
	for node := range view.Nodes() {
		if node.Capacity.Shards != "" {
			return core.Errorf(core.Invalid, "Invalid generic resource (gres) specification: request either GPUs or shards, not both")
		}
	}
	return nil
}
