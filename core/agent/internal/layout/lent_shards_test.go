package layout

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestWholeGPUsServeTheShardsThatTheJobRequested(t *testing.T) {
	node := Node{Name: "n0", Resources: core.Resources{CPUs: 4, Gres: "gpu:a100:1,gpu:t4:1"}, ShardsOfGPUs: "shard:t4:2"}
	for gres, fits := range map[string]bool{"shard:2": true, "shard:t4:2": true, "shard:3": false} {
		pool := NewPool([]Node{node})
		d, err := pool.Admit(&wire.StepRequest{Asked: &wire.StepShape{Tasks: 1, Gres: &gres}})
		if (err == nil) != fits {
			t.Fatalf("%s: %v", gres, err)
		}
		if !fits {
			continue
		}
		if parts, _ := pool.plan(d, true); parts[0].Shards != 2 || !slices.Equal(parts[0].GPUs, []uint32{1}) {
			t.Errorf("%s: %+v", gres, parts[0])
		}
	}
}
