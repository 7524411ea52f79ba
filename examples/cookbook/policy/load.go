package policy

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// LeastLoaded places jobs on the nodes with the lowest measured load per CPU. Unmeasured nodes come last.
var LeastLoaded = sdk.Policy{
	Info:   sdk.Info{Name: "least-loaded", Version: "1.0.0"},
	Inputs: []string{abi.InputLoad},
	Score: func(c *sdk.Cycle, _, node uint32) int64 {
		starting := int64(c.Nodes.CPUsFree[node]) - int64(c.Free.CPUs[node]) // in this cycle, so not yet measured
		return -(int64(c.Nodes.Load[node]) + 100*starting) / int64(c.Nodes.CPUs[node])
	},
}
