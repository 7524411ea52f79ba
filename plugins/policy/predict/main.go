// Predict is a policy that schedules by predicted run times, with ageing.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/parts/predict"
)

var policy = parts.Policy(sdk.Info{
	Name: "predict", Version: "0.4.2",
	Description: "Runs short jobs first, by run times predicted from each user's history.",
}, predict.Part(), parts.Priority(), parts.PackGPU())

func init() { sdk.Register(policy) }

func main() {}
