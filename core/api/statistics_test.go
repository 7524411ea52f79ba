package api

import (
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

func TestStatisticsAreSentAndResetWhereTheControllerHasThem(t *testing.T) {
	f, resets := newFixture(t), 0
	for want := range 2 {
		status := valueOf(ask(asAlice, clusterService{f.server}.Status, &wire.StatusRequest{Statistics: true}))
		sameList(t, "statistics and settings", []bool{status.Statistics != nil, status.AgentSettings != nil}, want == 1, want == 1)
		valueOf(ask(asOperator, statisticsService{f.server}.Reset, &wire.ResetStatisticsRequest{}))
		same(t, "resets", resets, want)
		f.config.Statistics = func() *wire.ControllerStatistics { return &wire.ControllerStatistics{} }
		f.config.AgentSettings = func() *wire.AgentSettings { return &wire.AgentSettings{} }
		f.config.ResetStatistics = func() { resets++ }
	}
}
