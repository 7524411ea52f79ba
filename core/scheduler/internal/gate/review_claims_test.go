package gate

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestNewReservationAsksForAnotherPass(t *testing.T) {
	s := threePartitions(t)
	s.Submit(sitetest.In("b,a"))
	s.Submit(sitetest.In("a"))
	s.rule("cap", limited(99, overall), abi.InputCounts)
	s.pass()
	reserved := reservation(1, time.Hour, "n1")
	reserved.Partition = "a"
	sitetest.Equal(t, "the plan", s.checkClaims(planOf(sitetest.StartOn(2, "n2")), reserved), " true")
}

func TestReservationThatPassesToAnotherJobIsAChange(t *testing.T) {
	s := newSite(t, 2)
	s.SubmitMany(3)
	s.rule("cap", limited(99, overall), abi.InputCounts)
	s.reserve(reservation(1, time.Hour, "n1"))
	s.pass()
	sitetest.Equal(t, "the plan", s.checkClaims(planOf(sitetest.StartOn(3, "n2")), reservation(2, time.Hour, "n1")), " true")
}

func TestEmptyPlanDoesNotExcuseTheNextFromItsClaims(t *testing.T) {
	s := reservedUnderACap(t, 99)
	s.pass()
	sitetest.Equal(t, "the empty plan", s.checkClaims(planOf(), s.queue.Backfill.Starts[0]), " false")
	s.pass()
	sitetest.Equal(t, "the next", s.checkClaims(planOf(sitetest.StartOn(3, "n2"))), " true")
}

func TestOnlyTheFirstReservationsOfAPlanMayBecomeClaims(t *testing.T) {
	s := newSite(t, 2)
	var reserved []core.ExpectedStart
	for range maxClaims + 1 {
		reserved = append(reserved, reservation(s.Submit(), time.Hour, "n1"))
	}
	s.rule("cap", limited(99, overall), abi.InputCounts)
	s.reserve(reserved[:maxClaims]...)
	s.pass()
	sitetest.Equal(t, "the plan", s.checkClaims(planOf(), reserved...), " false")
}
