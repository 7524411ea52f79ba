package backfill_test

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestDeferredJobsBlockNoOthers(t *testing.T) {
	cluster := sdktest.New().Nodes(2, 4, 0).Run(sdktest.Job{ID: 9, CPUs: 4, Limit: time.Hour}, 0).
		Queue(sdktest.Job{ID: 1, Nodes: 2, CPUs: 4}, sdktest.Job{ID: 2, CPUs: 4}, sdktest.Job{ID: 3, CPUs: 4}).
		Promise(1, time.Hour, 0, 1)
	second := func(_ *sdk.Cycle, job uint32) string { return []string{"", "until 18:00", ""}[job] }
	for _, mode := range []backfill.Mode{backfill.ModeEASY, backfill.ModeConservative, backfill.ModeStrict} {
		sdktest.Schedule(t, cluster, func(c *sdk.Cycle) {
			c.Defer(0, "no license")
			backfill.Schedule(c, backfill.Options{Mode: mode, Defer: second})
		}).Waits(1, abi.BecausePolicy).Waits(2, abi.BecausePolicy).Starts(3, 1)
	}
}
