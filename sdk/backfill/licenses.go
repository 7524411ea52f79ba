package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// orderLicenseVictims applies Options.LicenseVictimScore to the jobs that the plan gives nodes, and that lack licenses.
func orderLicenseVictims(c *cycle.Cycle, o Options) {
	if o.LicenseVictimScore == nil || len(c.Reclaims.Job) == 0 {
		return
	}
	holders := slices.Clone(c.Reclaims.Holder)
	SortBy(holders, func(row uint32) int64 { return int64(c.Running.Job[row]) })
	SortBy(holders, func(row uint32) int64 { return -int64(c.Running.Priority[row]) })
	SortBy(holders, func(row uint32) int64 { return -int64(c.PreemptionCost(row)) })
	for _, p := range c.Plan().Proposals {
		if _, lacks := slices.BinarySearch(c.Reclaims.Job, p.Job); lacks && (p.Kind == abi.Start || p.Kind == abi.Preempt) {
			rows := slices.DeleteFunc(slices.Clone(holders), func(row uint32) bool { return !c.MayPreempt(p.Job, row) })
			SortBy(rows, func(row uint32) int64 { return o.LicenseVictimScore(c, p.Job, row) })
			c.OrderLicenseVictims(p.Job, rows)
		}
	}
}
