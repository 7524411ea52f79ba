package check

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Bandwidth drains a node on which all_reduce_perf of nccl-tests measures less than the node's label min_busbw, in
// GB/s.
var Bandwidth = sdk.Check{
	Info:      sdk.Info{Name: "bandwidth", Version: "0.1.0"},
	Inputs:    []string{abi.InputCommands},
	OnFailure: abi.OnFailureKeep,
	Judge: func(node *abi.CheckRequest) string {
		for _, c := range node.Commands {
			if failure := c.Failure(); failure != "" {
				return failure
			}
			var expected, measured float64
			if _, err := fmt.Sscan(node.Facts.Labels["min_busbw"], &expected); err != nil {
				return "the label min_busbw is not a number"
			}
			_, result, _ := strings.Cut(c.Stdout, "# Avg bus bandwidth")
			if _, err := fmt.Sscan(strings.TrimLeft(result, " :"), &measured); err != nil {
				return c.Name + " printed no average bus bandwidth"
			}
			if measured < expected {
				return fmt.Sprintf("bus bandwidth is %g GB/s, expected %g", measured, expected)
			}
		}
		return ""
	},
}
