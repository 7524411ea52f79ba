package policy

import (
	"strconv"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Carbon defers jobs with --policy-hint flexible=yes, for up to a day, while the feed carbon reports a high
// intensity, such as {"grams_per_kwh": 410}. A missing, invalid or stale feed defers nothing.
//
// Deprecated: ../rule/carbon.lua does this under any policy.
var Carbon = sdk.Policy{
	Info:   sdk.Info{Name: "carbon", Version: "1.0.0"},
	Inputs: []string{abi.InputJobs, "feed:carbon"},
	Defer: func(c *sdk.Cycle, job uint32) string {
		const maxGrams, maxDelay, maxFeedAge = 300, 24 * time.Hour, 2 * time.Hour
		if c.Hint(job, "flexible") != "yes" || c.Now-c.Jobs.Submitted[job] > maxDelay.Milliseconds() {
			return ""
		}
		feed, _ := c.Data.Feed("carbon")
		grid, err := carbonFeed.Get(c.Data, "carbon")
		if err != nil || c.Now-feed.Updated > maxFeedAge.Milliseconds() || grid.Get("grams_per_kwh").Float(0) <= maxGrams {
			return ""
		}
		return "carbon intensity is above " + strconv.Itoa(maxGrams) + " g/kWh"
	},
}

var carbonFeed = sdk.FeedCache[json.Value]{Parse: json.Parse}
