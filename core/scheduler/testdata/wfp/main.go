// Wfp is the rule of BenchmarkRule.
package main

import (
	"math"

	"github.com/rowelhq/rowel/sdk"
)

func init() {
	sdk.Register(sdk.Rule{Info: sdk.Info{Name: "wfp", Version: "1.0.0"}, Score: func(job *sdk.Job, _ *sdk.Cluster) float64 {
		return math.Pow(float64(job.WaitedSeconds)/float64(job.TimeSeconds), 3) * float64(job.NodeCount)
	}})
}

func main() {}
