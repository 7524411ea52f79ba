package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestPreemptionsAreServedByRankAndLeaveEachJobItsOwnNodes(t *testing.T) {
	s := newSite(t, 4)
	s.Submit()
	s.Submit()
	s.Submit(terms(core.Terms{Exclude: "n4"}))
	s.SubmitMany(2)
	jobs := s.update()
	s.preempt(5, jobs[4].Rank(), "n2")
	s.preempt(1, jobs[0].Rank(), "n1")
	s.offers("1@n1,n3,n4 2@n1,n3,n4 3@n1,n3 4@n1,n3,n4 5@n1,n2,n3,n4")
}

func TestJobThatTakesAllMemoryNeedsEmptyNodes(t *testing.T) {
	s := newSite(t, 1)
	s.Partitions(core.Partition{Name: "main", Preempt: core.PreemptSuspend}, core.Partition{Name: "high", Tier: 2})
	s.Submit(terms(core.Terms{ExclusiveUser: true}))
	sitetest.Equal(t, "needs empty nodes", s.Queue.NeedsEmptyNodes(s.update()[0]), true)
}
