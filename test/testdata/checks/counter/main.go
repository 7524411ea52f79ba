// A check that counts its runs in its state, and publishes the count for its node and jobs.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func main() {}

func init() {
	sdk.Register(sdk.Check{
		Info: sdk.Info{Name: "counter", Version: "1.0.0"}, Inputs: []string{abi.InputState}, OnFailure: abi.OnFailureKeep,
		Judge: func(node *abi.CheckRequest) string {
			node.Data.Set("runs", append(node.Data.Get("runs"), 'x'))
			return ""
		},
		Measure: func(node *abi.CheckRequest, values *abi.CheckValues) {
			runs := float64(len(node.Data.Get("runs")))
			values.SetNode("runs", runs)
			for _, job := range node.Facts.Running {
				values.SetJob(job.ID, "runs", runs)
			}
		},
	})
}
