package parts

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/parts/internal/fragment"
)

// packScoreLimit bounds the pairs of job and node that one cycle scores for fragmentation.
const packScoreLimit = 20_000

// PackGPU fills GPU nodes one at a time, and places jobs without GPUs on other nodes while those have room. In a
// cluster with shared GPUs it places each job where the least usable GPU capacity is lost.
func PackGPU() Part {
	return Part{
		Name: "pack-gpu", Scores: true, Configure: configurePack,
		Properties: `"gres": {"type": "string", "minLength": 1, "x-rowel-name": "gres"}`,
	}
}

func configurePack(v json.Value) (Apply, error) {
	gres := v.Get("gres").Text("gpu")
	return func(c *sdk.Cycle, o *backfill.Options) {
		for kind, name := range c.Gres.Kind {
			if c.String(name) == gres {
				o.NodeScore = func(c *sdk.Cycle, node uint32) int64 { return packScore(c, node, kind) }
				if gres == "gpu" && c.Devices.Len() > 0 && o.Score == nil {
					o.Score, o.ScoreLimit = fragment.Score(c, kind), packScoreLimit
				}
			}
		}
	}, nil
}

// packScore ranks nodes without the resource first, then by the least of it free, then by the fewest free CPUs.
func packScore(c *sdk.Cycle, node uint32, kind int) int64 {
	row, rank := int(node)*c.Gres.Len()+kind, int64(0)
	if c.Gres.Total[row] > 0 {
		rank = 1 + int64(c.Free.Gres[row])
	}
	return -(rank<<32 | int64(c.Free.CPUs[node]))
}
