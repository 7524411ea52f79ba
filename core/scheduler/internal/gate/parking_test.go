package gate

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func (s *site) parked() []core.JobID { return slices.Sorted(maps.Keys(s.stage.parking.jobs)) }

// parkAll returns a site whose six jobs are deferred, and three times as many as its window holds.
func parkAll(t *testing.T) *site {
	s := newSite(t, 1)
	s.size = 2
	s.SubmitMany(6)
	s.rule("a", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) { a.Defer(job.ID, "no") }))
	for range 4 {
		s.offers("")
	}
	sitetest.Equal(t, "parked", s.parked(), []core.JobID{1, 2, 3, 4, 5, 6})
	return s
}

func TestParkedJobsAreAskedAboutInTurns(t *testing.T) {
	s := parkAll(t)
	sitetest.Equal(t, "the next cycle", []time.Time{s.queue.Next, s.queue.Due}, []time.Time{epoch.Add(verdictLife), {}})
	var turns []string
	for _, after := range []time.Duration{rotateInterval - 1, 1, 0, rotateInterval, rotateInterval, rotateInterval} {
		s.Now = s.Now.Add(after)
		s.gates[0].Edition[1]++
		s.pass()
		turns = append(turns, s.asked())
	}
	sitetest.Equal(t, "turns", turns, []string{"[1 2]", "[1 2]", "[3 4]", "[3 4]", "[5 6]", "[1 2]"})
	sitetest.Equal(t, "a parked job's reason", s.reason(1), "Policy a: no")
}

func TestParkingForgetsJobsThatLeaveAndEndsWithAShortQueue(t *testing.T) {
	s := parkAll(t)
	s.Cancel(2)
	s.pass()
	sitetest.Equal(t, "parked", s.parked(), []core.JobID{1, 3, 4, 5, 6})
	for _, id := range []core.JobID{1, 3, 4} {
		s.Cancel(id)
	}
	s.pass()
	sitetest.Equal(t, "parked in a queue of the window's size", s.parked(), nil)
	s.defers("5 a: no", "6 a: no")
}

func TestParkedJobsRestrictTheQueueAlthoughOthersHaveTheirTurn(t *testing.T) {
	s := parkAll(t)
	s.gates = nil
	s.rule("b", deferring())
	s.offers("")
	sitetest.Equal(t, "parked", s.parked(), []core.JobID{3, 4, 5, 6})
	sitetest.Equal(t, "restricts, polls", []bool{s.stage.Restricts, s.queue.Polls}, []bool{true, true})
	sitetest.Equal(t, "the next cycle", s.queue.Due, epoch.Add(refillInterval))
	s.offers("1@n1 2@n1")
}

func TestJobWithAClaimIsNotParked(t *testing.T) {
	s := newSite(t, 2)
	s.size = 2
	running := s.Run("n1", sitetest.By("bob"), sitetest.CPUs(3))
	s.SubmitMany(4, sitetest.CPUs(2))
	s.rule("cap", limited(4, overall), abi.InputCounts)
	s.pass()
	sitetest.Equal(t, "parked", s.parked(), []core.JobID{3})
	s.Cancel(2)
	s.pass()
	sitetest.Equal(t, "parked once job 3 is the first", s.parked(), []core.JobID{4, 5})
	s.Finish(running)
	s.offers("3@n1,n2")
}

func TestDeferredJobsKeepTheRulesReasonOutsideTheWindow(t *testing.T) {
	short := newSite(t, 1)
	short.Submit()
	short.rule("a", deferring(1))
	for _, s := range []*site{short, parkAll(t)} {
		s.pass()
		before := len(s.queue.Waits)
		s.queue.SetBacklogReasons(make([]uint32, len(s.queue.Entries)), nil)
		sitetest.Equal(t, "further reasons", s.queue.Waits[before:], nil)
	}
}

func TestQueueWithoutParkedJobsNeedsNoFurtherCycle(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.rule("a", deferring())
	s.pass()
	sitetest.Equal(t, "the next cycle", s.queue.Next, time.Time{})
}
