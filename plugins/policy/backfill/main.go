// Backfill is the default and fallback policy. Jobs start in priority order on the best-fitting nodes, and
// later jobs fill the gaps if they do not delay the first blocked job (EASY backfill). Its configuration
// selects other placement strategies and backfill modes.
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
		Name: "backfill", Version: "0.5.2", ConfigSchema: schema,
		Description: "Priority order, best fit, EASY backfill.",
	},
	Inputs: []string{abi.InputShares, abi.InputComponents, abi.InputAlternatives},
	Configure: func(v json.Value) error {
		options = backfill.FromConfig(v)
		return nil
	},
	Schedule: func(c *sdk.Cycle) { backfill.Schedule(c, options) },
}

func init() { sdk.Register(policy) }

func main() {}
