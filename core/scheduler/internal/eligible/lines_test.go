package eligible

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

// idsOf returns the jobs of a line.
func (q *Queue) idsOf(line Line) (ids []core.JobID) {
	for _, e := range slices.Concat(line...) {
		ids = append(ids, q.ID(&e))
	}
	return ids
}

func TestLineByAgeHasNoPriorities(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(nice(5))
	for _, want := range [][]core.JobID{{1, 2}, {1, 2, 3}} {
		s.Submit()
		s.update()
		_, byAge := s.Queue.Lines()
		sitetest.Equal(t, "jobs", s.Queue.idsOf(byAge), want)
		hasPriority := func(e Entry) bool { return e.Priority != 0 }
		sitetest.Equal(t, "has a priority", slices.ContainsFunc(slices.Concat(byAge...), hasPriority), false)
	}
}

func TestRequeuedJobKeepsItsPlace(t *testing.T) {
	for _, isSeenRunning := range []bool{false, true} {
		s := newSite(t, 1)
		s.SubmitMany(3, func(spec *core.JobSpec) { spec.Requeue = true })
		s.update()
		s.Start(1, "n1")
		if isSeenRunning {
			s.Queue.Update(s.scope())
		}
		s.Now = epoch.Add(time.Minute)
		s.Requeue(1)
		s.offers("1@n1 2@n1 3@n1")
		line, differing := s.Queue.Lines()
		sitetest.Equal(t, "both orders", s.Queue.idsOf(line), []core.JobID{1, 2, 3})
		sitetest.Equal(t, "a second order", s.Queue.idsOf(differing), nil)
	}
}

func TestLinesDifferOnceAPriorityChangesTheOrder(t *testing.T) {
	for _, jobs := range []int{3, 40} {
		s := newSite(t, 1)
		s.SubmitMany(jobs)
		s.update()
		oldest, _ := s.Queue.Lines()
		want := s.Queue.idsOf(oldest)
		for i := range jobs - 1 {
			s.Apply(core.UpdateJobs{
				JobSelection: sitetest.Selecting(core.JobID(i + 1)), Changes: core.JobChanges{Nice: new(uint32(jobs - i))}, By: "root",
			})
		}
		s.update()
		byPriority, byAge := s.Queue.Lines()
		sitetest.Equal(t, "by age", s.Queue.idsOf(byAge), want)
		slices.Reverse(want)
		sitetest.Equal(t, "by priority", s.Queue.idsOf(byPriority), want)
	}
}

func TestNewScoresPassOverTheJobsThatAreNotReady(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(hold)
	s.SubmitMany(3)
	s.update()
	s.Cancel(2)
	s.given.Site = &scores{of: map[any]uint32{3: 1, 4: 2}}
	s.offers("4@n1 3@n1")
	sitetest.Equal(t, "the entries of the others", s.Queue.Entries[:2], []Entry{{}, {}})
}
