// Greedy starts jobs in the order of its input, and does nothing else.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
)

func init() {
	sdk.Register(sdk.Policy{Info: sdk.Info{Name: "greedy", Version: "0.0.1"}, Schedule: func(c *sdk.Cycle) {
		c.Jobs.Preference, c.Levels, c.Jobs.Level, c.Running.Level = nil, abi.LevelColumns{}, nil, nil
		backfill.Schedule(c, backfill.Options{Mode: backfill.ModeStrict})
		plan := c.Plan()
		plan.Ordered = false
		for i, p := range plan.Proposals {
			if p.Kind == abi.Reserve {
				plan.Proposals[i] = abi.Proposal{Kind: abi.Skip, Job: p.Job, Reason: abi.BecauseResources}
			}
		}
	}})
}

func main() {}
