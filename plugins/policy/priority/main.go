// Priority is a policy that orders the queue by weighted factors, like Slurm's multifactor plugin.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
)

var policy = parts.Policy(sdk.Info{
	Name: "priority", Version: "0.5.1",
	Description: "Orders the queue by age, size, time limit and nice, each with a weight.",
}, parts.Priority(), parts.PackGPU())

func init() { sdk.Register(policy) }

func main() {}
