package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestRemovedJobIsEligibleAgainAfterTheNextUpdate(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(2)
	q := &s.Queue
	q.Remove(s.update()[0].Record)
	sitetest.Equal(t, "until then", q.describe(q.candidates()...), "2@n1")
	s.offers("1@n1 2@n1")
}

func TestJobThatLeavesAndReturnsBetweenTwoOrderingsIsListedOnce(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(3)
	s.Queue.Remove(s.update()[1].Record)
	s.offers("1@n1 2@n1 3@n1")
	sitetest.Equal(t, "eligible jobs", s.Queue.Len(), 3)
}

func TestQueueFollowsAnotherState(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.offers("1@n1")
	s.given.Source = &editedView{}
	s.Submit()
	s.offers("1@n1 2@n1")
	s.given.Source = nil
	s.Cancel(1)
	s.offers("2@n1")
}
