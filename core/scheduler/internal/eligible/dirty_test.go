package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestNextCycleIsDueAtTheEarliestBeginTimeOfALongQueue(t *testing.T) {
	s := newSite(t, 1)
	begins := func(in time.Duration) sitetest.Edit { return terms(core.Terms{Begin: epoch.Add(in)}) }
	s.SubmitMany(blockSize, begins(3*time.Hour))
	s.Submit(begins(2 * time.Hour))
	s.Submit(begins(time.Hour))
	for hours, want := range []int{0, 1, 2} {
		s.Now = epoch.Add(time.Duration(hours) * time.Hour)
		sitetest.Equal(t, "eligible jobs", len(s.update()), want)
		sitetest.Equal(t, "the next cycle", s.Queue.Due, s.Now.Add(time.Hour))
	}
}

func TestUpdateVisitsNoJobWhoseDeadlineIsFarOff(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(terms(core.Terms{End: epoch.Add(9 * time.Hour)}))
	s.update()
	s.Now = epoch.Add(time.Hour)
	s.offers("1@n1")
	sitetest.Equal(t, "assessed cohorts", s.Queue.cohorts.live, 0)
}
