package backfill

import (
	"github.com/rowelhq/rowel/sdk/cycle"
	"github.com/rowelhq/rowel/sdk/json"
)

// FromConfig reads the standard configuration keys of a policy: placement ("best-fit", "worst-fit",
// "least-waste"), shard_placement ("pack", "spread"), backfill ("easy", "conservative", "none") and reservations.
// A missing or invalid value selects the default; rejecting invalid values is the job of the policy's schema.
func FromConfig(v json.Value) Options {
	var o Options
	switch v.Get("placement").Text("") {
	case "worst-fit":
		o.Placement = WorstFit
	case "least-waste":
		o.Placement = LeastWaste
	}
	if v.Get("shard_placement").Text("") == "spread" {
		o.GPUScore = spreadShards
	}
	switch v.Get("backfill").Text("") {
	case "conservative":
		o.Mode = ModeConservative
	case "none":
		o.Mode = ModeStrict
	}
	o.Reservations = int(v.Get("reservations").Uint(0))
	return o
}

// spreadShards prefers the GPU with the largest fraction of its shards free.
func spreadShards(c *cycle.Cycle, _, node uint32, gpu int) int64 {
	g := c.GPUs(node)
	return int64(g.Free[gpu]) << 24 / int64(c.Devices.Shards[g.First+gpu])
}
