package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestComponentWithANodeRangeTakesMoreNodesToLeaveTheLargeOne(t *testing.T) {
	s := sized(t, 8, 4, 4, 4)
	s.Submit(sitetest.By("bob"))
	s.SubmitHet(sitetest.Submission(sitetest.CPUs(8)), sitetest.Submission(tasks(8, 2)))
	s.given.Claims = []Claim{{ExpectedStart: expected(9, 0, "n4"), Rank: Rank{Tier: 9}}}
	jobs := s.offers("1@n1,n2,n3 2@n1 3@n1")[1:]
	sitetest.Equal(t, "is changed", s.Queue.Separate(jobs), true)
	sitetest.Equal(t, "candidates", s.Queue.describe(jobs...), "2@n1 3@n2,n3")
	sitetest.Equal(t, "nodes and association", []uint32{jobs[1].Nodes, jobs[1].Association}, []uint32{2, jobs[0].Association})
}

func TestComponentLeavesTheBusyNodeToOneThatCanChooseAgain(t *testing.T) {
	s := newSite(t, 4)
	s.fast("n[1-2]")
	s.Run("n1", sitetest.CPUs(3))
	s.SubmitHet(
		sitetest.Submission(terms(core.Terms{Constraint: "fast"}), sitetest.CPUs(2)),
		sitetest.Submission(terms(core.Terms{Prefer: "fast"}), sitetest.Wide(2)),
	)
	jobs := s.offers("2@n1,n2 3@n1,n2")
	s.Queue.Separate(jobs)
	sitetest.Equal(t, "candidates", s.Queue.describe(jobs...), "2@n1,n2 3@n1,n3,n4")
}
