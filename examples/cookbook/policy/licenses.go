package policy

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
)

// SharedLicenses leaves room for the licenses in use outside the cluster. The feed licenses counts those, such as
// {"matlab": 7}; the cluster specification has the totals.
//
// Deprecated: ../rule/licenses.lua does this under any policy.
var SharedLicenses = sdk.Policy{
	Info:   sdk.Info{Name: "shared-licenses", Version: "1.0.0"},
	Inputs: []string{abi.InputJobs, abi.InputUsage, "feed:licenses"},
	Schedule: func(c *sdk.Cycle) {
		outside, err := licenseFeed.Get(c.Data, "licenses")
		if err != nil {
			c.Log(abi.LogWarn, "assuming no outside use of licenses: "+err.Error())
		}
		free := map[string]int64{}
		for row := range c.Quotas.Len() {
			if name := c.String(c.Quotas.Name[row]); c.String(c.Quotas.Scope[row]) == "license" {
				free[name] = int64(c.Quotas.Max[row]) - int64(c.Quotas.Used[row]) - outside.Get(name).Int(0)
			}
		}
		for job := range uint32(c.Jobs.Len()) { // in priority order
			allotLicenses(c, job, free)
		}
		backfill.Schedule(c, backfill.Options{})
	},
}

var licenseFeed = sdk.FeedCache[json.Value]{Parse: json.Parse}

// allotLicenses sets licenses aside for a job, or for as many elements of an array as they allow.
func allotLicenses(c *sdk.Cycle, job uint32, free map[string]int64) {
	for name, count := range c.List(c.Jobs.Licenses[job]) {
		need, _ := strconv.ParseInt(count, 10, 64)
		if free[name] < need {
			c.Defer(job, "too few "+name+" licenses are free on the license server")
			return
		}
		c.Throttle(job, uint32(free[name]/need))
	}
	for name, count := range c.List(c.Jobs.Licenses[job]) {
		need, _ := strconv.ParseInt(count, 10, 64)
		free[name] -= need * int64(c.Left(job))
	}
}
