// Topology is a policy that places the nodes of a job close together in the network.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/parts/topology"
)

var policy = parts.Policy(sdk.Info{
	Name: "topology", Version: "0.6.0",
	Description: "Places multi-node jobs by switch tree or blocks; honours --switches and --segment.",
}, topology.Part(), parts.Priority(), parts.PackGPU())

func init() { sdk.Register(policy) }

func main() {}
