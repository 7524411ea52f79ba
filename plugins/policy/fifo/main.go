// Fifo is a policy that starts jobs in submission order and ignores priorities. No job overtakes a blocked
// job that is waiting for a node which both could use.
package main

import (
	_ "embed"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// options is what Configure was given.
var options backfill.Options

var policy = sdk.Policy{
	Info: sdk.Info{
		Name: "fifo", Version: "0.4.2", ConfigSchema: schema,
		Description: "First submitted, first started: no job overtakes another.",
	},
	Inputs: []string{abi.InputShares, abi.InputComponents, abi.InputAlternatives},
	Configure: func(v json.Value) error {
		options = backfill.FromConfig(v)
		return nil
	},
	Schedule: schedule,
}

func init() { sdk.Register(policy) }

func main() {}

func schedule(c *sdk.Cycle) {
	backfill.Schedule(c, backfill.Options{
		Priority: earlier, Placement: options.Placement, GPUScore: options.GPUScore, Mode: backfill.ModeStrict,
	})
}

func earlier(c *sdk.Cycle, job uint32) int64 { return -c.Jobs.Submitted[job] }
