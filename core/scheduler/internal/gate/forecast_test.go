package gate

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestOnlyTheEarliestStartsOfAForecastAreChecked(t *testing.T) {
	s := newSite(t, 1)
	var starts []core.ExpectedStart
	for range maxCheckedStarts + 1 {
		starts = append(starts, reservation(s.Submit(), 0, "n1"))
	}
	s.rule("cap", limited(1, overall), abi.InputCounts)
	s.pass()
	sitetest.Equal(t, "conflicts", len(Conflicts(t.Context(), s.cycle(), &s.queue, starts)), maxCheckedStarts-1)
}

func TestForecastStartsAreJudgedInTheirPartitions(t *testing.T) {
	s := threePartitions(t)
	s.Submit(sitetest.In("a,b"))
	s.Submit(sitetest.In("b"))
	s.rule("cap", limited(1, func(job abi.GateJob) string { return job.Partition }), abi.InputCounts)
	s.pass()
	moved := reservation(1, 0, "n3")
	moved.Partition = "b"
	conflicts := Conflicts(t.Context(), s.cycle(), &s.queue, []core.ExpectedStart{moved, reservation(2, 0, "n4")})
	sitetest.Equal(t, "conflicts", conflicts, map[core.JobID]bool{2: true})
}

func TestForecastLeavesAJobWhoseOwnNodesAreFreeAsEarly(t *testing.T) {
	s := newSite(t, 2)
	s.isForecast = true
	s.Run("n1", sitetest.By("bob"))
	s.Run("n2", sitetest.CPUs(4))
	s.Submit()
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("3@n2")
	s.reserve(reservation(3, time.Hour, "n1"))
	s.offers("3@n1,n2")
}
