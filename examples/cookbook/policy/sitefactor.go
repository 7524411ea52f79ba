package policy

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// SiteFactor adds to the cluster's job priority by account and QOS.
//
// Deprecated: ../rule/site_factor.lua does this under any policy.
var SiteFactor = sdk.Policy{
	Info:   sdk.Info{Name: "site-factor", Version: "1.0.0"},
	Inputs: []string{abi.InputJobs},
	Priority: func(c *sdk.Cycle, job uint32) int64 {
		priority := int64(c.Jobs.Priority[job])
		if c.String(c.Jobs.Account[job]) == "weather" && c.String(c.Jobs.QOS[job]) == "production" {
			priority += 100_000
		}
		return priority
	},
}
