// Package predict is the policy part that runs short jobs first, by run times predicted from each user's history.
//
// It extends EASY++ (Tsafrir, Etsion and Feitelson) with ageing. Every way of overtaking a job ends at a fraction of
// the horizon, the longest wait that the cluster has seen. The extra delay is thus proportional to the waits that the
// workload causes anyway, and the oldest jobs get plain EASY backfill on time limits.
package predict

import (
	"errors"
	"math"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/parts"
)

// Fractions of the horizon.
const (
	ageAt        = 0.25  // a job that has waited this long goes ahead of all younger jobs
	trustUntil   = 0.5   // a wrong prediction may delay the oldest job until it has waited this long
	expressUntil = 0.75  // express jobs may delay it until it has waited this long
	expressLimit = 0.005 // the longest time limit of an express job, which starts wherever it fits
)

// Part returns the part. It sets Priority, BackfillPriority, Express and Estimate. An earlier Priority
// orders the aged jobs.
func Part() parts.Part {
	return parts.Part{
		Name: "predict", Inputs: []string{abi.InputFinished, abi.InputState}, Configure: configure, Properties: `
"min_age_seconds": {"type": "integer", "minimum": 0, "maximum": 1000000000},
"max_age_seconds": {"type": "integer", "minimum": 0, "maximum": 1000000000}`,
	}
}

func configure(v json.Value) (parts.Apply, error) {
	maxAge := v.Get("max_age_seconds").Float(max(24*3600, v.Get("min_age_seconds").Float(0)))
	minAge := v.Get("min_age_seconds").Float(min(60, maxAge))
	if minAge > maxAge {
		return nil, errors.New("min_age_seconds must not exceed max_age_seconds")
	}
	return func(c *sdk.Cycle, o *backfill.Options) {
		horizon := max(learn(c, maxAge/ageAt), minAge/ageAt)
		if mostlyUnlimited(c) {
			horizon = maxAge / ageAt
		}
		setHooks(c, o, predictions(c), horizon)
	}, nil
}

// mostlyUnlimited reports whether most running jobs have no time limit. Reservations then have no start time, so a job
// that ages early idles its nodes indefinitely, and past waits do not tell for how long.
func mostlyUnlimited(c *sdk.Cycle) bool {
	unlimited := 0
	for _, end := range c.Running.End {
		if end == abi.Never {
			unlimited++
		}
	}
	return 2*unlimited > c.Running.Len()
}

// setHooks schedules by predicted run times. They and the horizon are in seconds.
func setHooks(c *sdk.Cycle, o *backfill.Options, predicted []uint32, horizon float64) {
	base, agedBefore := o.Priority, c.Now-int64(1000*ageAt*horizon)
	o.Priority = func(c *sdk.Cycle, job uint32) int64 {
		switch {
		case c.Jobs.Submitted[job] > agedBefore:
			return math.MinInt64 + int64(^predicted[job])
		case base != nil:
			return base(c, job)
		}
		return int64(c.Jobs.Priority[job])
	}
	o.BackfillPriority = func(_ *sdk.Cycle, job uint32) int64 { return -int64(predicted[job]) }

	oldest := c.Now
	for _, submitted := range c.Jobs.Submitted {
		oldest = min(oldest, submitted)
	}
	waited := float64(c.Now-oldest) / 1000
	o.Express = func(c *sdk.Cycle, job uint32) bool {
		limit := float64(c.Jobs.Limit[job])
		return limit <= expressLimit*horizon && waited+limit <= expressUntil*horizon
	}
	o.Estimate = func(c *sdk.Cycle, job uint32) uint32 {
		longest := c.Jobs.Limit[job]
		if longest == abi.NoLimit { // it could otherwise never backfill
			longest = predicted[job]
		}
		if waited+float64(longest) <= trustUntil*horizon {
			return predicted[job]
		}
		return c.Jobs.Limit[job]
	}
}
