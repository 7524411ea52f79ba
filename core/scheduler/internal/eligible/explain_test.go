package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestExplanationOfARequeuedElementNamesItsArraysLimit(t *testing.T) {
	s := newSite(t, 1)
	array := s.Submit(sitetest.Array("1-2%1"), func(spec *core.JobSpec) { spec.Requeue = true })
	s.Apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{sitetest.StartOn(array, "n1")}}})
	s.Requeue(2)
	s.Start(array, "n1")
	sitetest.Equal(t, "the reason", s.explain(2).Reason, core.ReasonJobArrayTaskLimit)
}

func TestExplanationCountsTheNodesOfThePartitionThatHasRoomFirst(t *testing.T) {
	s := apart(t, 4, 4, 4)
	s.Run("n1", exclusive)
	sitetest.Equal(t, "nodes with room", s.explain(s.Submit(sitetest.In("main,other"))).Free, 2)
}

func TestExplanationHasTheSizeThatAJobWouldHaveIfItsNodesWereUp(t *testing.T) {
	s := newSite(t, 3)
	s.given.Hidden = map[string]bool{"n1": true, "n2": true}
	e := s.explain(s.Submit(tasks(6, 3)))
	sitetest.Equal(t, "nodes and CPUs", []uint32{e.Nodes, e.Need.CPUs}, []uint32{2, 3})
}

func TestExplanationOfAWaitingJobHasItsSizeOnTheNodesThatAreUp(t *testing.T) {
	s := sized(t, 8, 4, 4)
	s.given.Hidden = map[string]bool{"n1": true}
	for _, edit := range []sitetest.Edit{hold, sitetest.CPUs(1)} {
		e := s.explain(s.Submit(tasks(6, 3), edit))
		sitetest.Equal(t, "nodes and CPUs", []uint32{e.Nodes, e.Need.CPUs}, []uint32{2, 3})
	}
}

func TestExplanationForecastsOnlyOnRequestAndNotForAHeldJob(t *testing.T) {
	s := newSite(t, 2)
	s.reserve(reservation("n1", time.Hour, 2*time.Hour))
	unasked := Explain(s.scope(), s.Job(s.Submit()), Restriction{}, false)
	sitetest.Equal(t, "without a request", unasked.Expected, core.ExpectedStart{})
	sitetest.Equal(t, "a held job", s.explain(s.Submit(hold)).Expected, core.ExpectedStart{})

	s.give(1, core.ReasonNodesNotAvailable)
	sitetest.Equal(t, "an eligible job with an old reason", s.explain(1).Expected, expected(1, 0, "n1"))
}

func TestForecastTakesEvenSharesIfTheyHaveRoom(t *testing.T) {
	s := sized(t, 2, 4, 4)
	s.given.Splits = true
	sitetest.Equal(t, "the start", s.explain(s.Submit(tasks(6, 2))).Expected, expected(1, 0, "n2", "n3"))
}
