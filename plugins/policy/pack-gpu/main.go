// Pack-gpu is a policy that packs GPU jobs onto few nodes, so that whole nodes stay free for large jobs.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
)

var policy = parts.Policy(sdk.Info{
	Name: "pack-gpu", Version: "0.4.2",
	Description: "Packs GPU jobs onto as few nodes as possible, and keeps other jobs off GPU nodes.",
}, parts.PackGPU(), parts.Priority())

func init() { sdk.Register(policy) }

func main() {}
