// Blocklist is a health check that gives the feed "blocked" as the reason to drain a node.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func init() {
	sdk.Register(sdk.Check{
		Info: sdk.Info{Name: "blocklist", Version: "1.0.0"}, Inputs: []string{"feed:blocked"}, OnFailure: abi.OnFailureKeep,
		Judge: func(r *abi.CheckRequest) string { return string(r.Data.ReadFeed("blocked")) },
	})
}

func main() {}
