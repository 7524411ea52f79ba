package parts

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
)

// Priority orders the queue by a weighted sum of age, size and time limit, like Slurm's multifactor plugin.
func Priority() Part {
	const weight = `{"type": "integer", "minimum": 0, "maximum": 1000000000}`
	return Part{Name: "priority", Inputs: []string{abi.InputAges}, Configure: configurePriority, Properties: `
"weights": ` + Object(`"age": `+weight+`, "size": `+weight+`, "short": `+weight) + `,
"max_age_seconds": {"type": "integer", "minimum": 1, "maximum": 1000000000},
"max_limit_seconds": {"type": "integer", "minimum": 1, "maximum": 1000000000},
"favor": {"enum": ["large", "small"]}`}
}

type factors struct {
	age, size, short int64 // weights
	maxAge, maxLimit int64 // milliseconds
	favorSmall       bool
}

func configurePriority(v json.Value) (Apply, error) {
	const week = 7 * 24 * 3600
	weights := v.Get("weights")
	f := &factors{
		age: weights.Get("age").Int(1000), size: weights.Get("size").Int(0), short: weights.Get("short").Int(0),
		maxAge: v.Get("max_age_seconds").Int(week) * 1000, maxLimit: v.Get("max_limit_seconds").Int(week) * 1000,
		favorSmall: v.Get("favor").Text("large") == "small",
	}
	return func(c *sdk.Cycle, o *backfill.Options) {
		total := int64(0)
		for _, cpus := range c.Nodes.CPUs {
			total += int64(cpus)
		}
		o.Priority = func(c *sdk.Cycle, job uint32) int64 { return f.priority(c, job, total) }
	}, nil
}

// priority adds the weighted factors to the job's own priority.
func (f *factors) priority(c *sdk.Cycle, job uint32, totalCPUs int64) int64 {
	size := weighted(f.size, int64(c.Jobs.CPUs[job])*int64(c.Jobs.Nodes[job]), totalCPUs)
	if f.favorSmall {
		size = f.size - size
	}
	limit := f.maxLimit
	if seconds := c.Jobs.Limit[job]; seconds != abi.NoLimit {
		limit = int64(seconds) * 1000
	}
	since := c.Jobs.Submitted[job]
	if len(c.Jobs.AgesSince) > 0 { // a policy that is composed by hand may not declare it
		since = c.Jobs.AgesSince[job]
	}
	return int64(c.Jobs.Priority[job]) + size + weighted(f.age, c.Now-since, f.maxAge) +
		f.short - weighted(f.short, limit, f.maxLimit)
}

// weighted returns weight * part / whole, between 0 and weight.
func weighted(weight, part, whole int64) int64 {
	part = max(min(part, whole), 0)
	if part == whole {
		return weight
	}
	return int64(float64(weight) * (float64(part) / float64(whole)))
}
