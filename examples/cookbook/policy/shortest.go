package policy

import "github.com/rowelhq/rowel/sdk"

// ShortestBackfill keeps the queue's order and its reservation, and fills gaps with the shortest jobs first (SJBF).
var ShortestBackfill = sdk.Policy{
	Info:             sdk.Info{Name: "shortest-backfill", Version: "1.0.0"},
	BackfillPriority: func(c *sdk.Cycle, job uint32) int64 { return -int64(c.Jobs.Limit[job]) },
}
