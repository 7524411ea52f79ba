package rpc

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestShadowReportRoundTrip(t *testing.T) {
	side := core.PolicyStats{Busy: 0.5, Took: time.Millisecond, Fuel: 9, Waited: time.Hour}
	for _, want := range []core.ShadowReport{{}, {
		Policy: core.PluginRef{Name: "strict", Version: "1.0.0"}, Since: time.Unix(1, 0).UTC(), Cycles: 1, Skipped: 2, Faults: 3, LastFault: "trap",
		SameJobs: 4, SameNodes: 5, Same: 6, Earlier: 7, EarlierBy: time.Minute, Later: 8, Unjudged: 9, Ahead: 10, Deciding: side, Shadow: side,
	}} {
		got, err := wire.ToShadowReport(wire.FromShadowReport(want))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%v (-want +got):\n%s", err, diff)
		}
	}
}
