package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestLimitOnNodesIsTheReasonOnlyIfItRemovesSome(t *testing.T) {
	for nodes, want := range map[int]bool{2: false, 3: true} {
		s := newSite(t, nodes)
		s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(2)}})
		s.Run("n1")
		s.Submit(sitetest.Wide(2))
		sitetest.Equal(t, "is narrowed", s.offers("2@n1,n2")[0].Narrowed != nil, want)
	}
}

func TestJobTakesNoNewNodeOfALimitIfAllOfItsNodesCount(t *testing.T) {
	s := newSite(t, 3)
	s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(3)}})
	s.Run("n1")
	s.Run("n2")
	s.Submit(sitetest.Wide(2), terms(core.Terms{Exclude: "n3"}))
	sitetest.Equal(t, "takes", amounts(s.offers("3@n1,n2")[0].Takes), nil)
}

func TestJobWaitsIfALimitLeavesItTooFewNodes(t *testing.T) {
	s := newSite(t, 3)
	s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(2)}})
	s.Run("n1")
	s.Submit(sitetest.Wide(2), terms(core.Terms{Exclude: "n1"}))
	s.offers("")
	s.explains("2 QOSMaxNodePerUserLimit")
}

func TestNodesThatAlreadyCountMustHoldAllSharesOfAJob(t *testing.T) {
	for count, want := range map[uint32]string{5: "3@n1,n2", 6: ""} {
		s := sized(t, 1, 4, 4)
		s.given.Splits = true
		s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(2)}})
		s.Run("n1")
		s.Run("n2")
		s.Submit(tasks(count, 2))
		s.offers(want)
	}
}

func TestComponentsWithinTheirLimitOnNodesKeepAllNodes(t *testing.T) {
	for name, limits := range map[string]core.Bounds{
		"exactly":          {Nodes: bound(3)},
		"at another limit": {Nodes: bound(3), CPUs: bound(2)},
	} {
		s := newSite(t, 4)
		s.limit(core.Limits{PerUser: limits})
		s.Run("n1")
		s.SubmitHet(sitetest.Submission(), sitetest.Submission())
		jobs := s.update()
		s.Queue.Separate(jobs)
		sitetest.Equal(t, name, s.Queue.describe(jobs...), "2@n1,n2,n3,n4 3@n1,n2,n3,n4")
	}
}

func TestNewNodesGoFirstToTheComponentThatLacksMost(t *testing.T) {
	s := newSite(t, 4)
	s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(3)}})
	s.Run("n1")
	s.SubmitHet(sitetest.Submission(), sitetest.Submission(sitetest.Wide(2)))
	jobs := s.update()
	s.Queue.Separate(jobs)
	sitetest.Equal(t, "candidates", s.Queue.describe(jobs...), "2@n1 3@n1,n2,n3")
	sitetest.Equal(t, "the wide one is narrowed", jobs[1].Narrowed, nil)
}

func TestComponentTakesNoMoreNewNodesThanItNeeds(t *testing.T) {
	s := newSite(t, 5)
	s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(3)}})
	s.Run("n1")
	elsewhere := sitetest.Submission(terms(core.Terms{Exclude: "n1"}))
	s.SubmitHet(sitetest.Submission(terms(core.Terms{Exclude: "n[3-5]"})), elsewhere, elsewhere)
	jobs := s.update()
	s.Queue.Separate(jobs)
	takes := [][]uint64{amounts(jobs[0].Takes), amounts(jobs[1].Takes), amounts(jobs[2].Takes)}
	sitetest.Equal(t, "new nodes", takes, [][]uint64{nil, {1}, {1}})
}
