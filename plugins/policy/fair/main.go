// Fair is a policy that shares CPUs, memory and GPUs among accounts and users.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/parts/fair"
	"github.com/rowelhq/rowel/sdk/parts/topology"
)

var policy = parts.Policy(sdk.Info{
	Name: "fair", Version: "0.6.0",
	Description: "Dominant resource fairness, with quota borrowing and reclaim.",
}, fair.Part(), parts.Priority(), parts.PackGPU(), topology.Part())

func init() { sdk.Register(policy) }

func main() {}
