package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestJobTakesUnequalSharesIfEvenOnesNeedTooManyNodes(t *testing.T) {
	for most, want := range map[uint32]uint32{0: 5, 2: 2} {
		s := sized(t, 8, 2, 2, 2, 2)
		s.given.Splits = true
		s.Submit(tasks(10, 5))
		s.Partitions(core.Partition{Name: "main", MaxNodes: most})
		sitetest.Equal(t, "nodes", s.offers("1@n1,n2,n3,n4,n5")[0].Nodes, want)
	}
}

func TestWholeCoresTakeUnequalSharesOnlyIfALimitHasRoomForAPartlyUsedCoreOnEachNode(t *testing.T) {
	memory := func(mib uint64) core.Bounds { return core.Bounds{MemoryMiB: &mib} }
	for name, test := range map[string]struct {
		limits   core.Limits
		threads  int
		hasSplit bool
	}{
		"enough CPUs":          {limits: core.Limits{PerUser: core.Bounds{CPUs: bound(12)}}, threads: 2, hasSplit: true},
		"too few CPUs":         {limits: core.Limits{PerUser: core.Bounds{CPUs: bound(11)}}, threads: 2},
		"too few CPUs per job": {limits: core.Limits{PerJob: core.Bounds{CPUs: bound(11)}}, threads: 2},
		"enough memory":        {limits: core.Limits{PerUser: memory(120)}, threads: 2, hasSplit: true},
		"too little memory":    {limits: core.Limits{PerUser: memory(119)}, threads: 2},
		"single threads":       {limits: core.Limits{PerUser: core.Bounds{CPUs: bound(10)}}, threads: 1, hasSplit: true},
		"a limit on jobs":      {limits: core.Limits{PerUser: core.Bounds{Jobs: bound(1)}}, threads: 2, hasSplit: true},
	} {
		s := newSite(t, 0)
		s.threaded("n1", test.threads)
		s.threaded("n2", test.threads)
		s.given.Splits = true
		s.Submit(tasks(10, 2), func(spec *core.JobSpec) { spec.MemPerCPU = 10 })
		s.limit(test.limits)
		var hasSplit bool
		for _, c := range s.update() {
			hasSplit = c.Split != nil
		}
		sitetest.Equal(t, name, hasSplit, test.hasSplit)
	}
}

func TestWholeCoresLoseTheirUnequalSharesAsALimitFills(t *testing.T) {
	s := newSite(t, 0)
	s.threaded("n1", 2)
	s.threaded("n2", 2)
	s.given.Splits = true
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(8)}})
	s.Submit(tasks(6, 2))
	sitetest.Equal(t, "at first", s.update()[0].Split != nil, true)
	s.Run("n1", sitetest.CPUs(2))
	sitetest.Equal(t, "beside a running job", s.update()[0].Split != nil, false)
}

func TestUnequalSharesFollowWhatIsLeftOfALimitOnNodes(t *testing.T) {
	s := newSite(t, 4)
	s.given.Splits = true
	s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(4)}})
	s.Submit(tasks(6, 6))
	sitetest.Equal(t, "at first", s.update()[0].Split.MaxNodes, 4)
	s.Run("n1")
	sitetest.Equal(t, "beside a running job", s.update()[0].Split.MaxNodes, 3)
}

func TestMissingLicensesDoNotBoundTheNodesOfUnequalShares(t *testing.T) {
	s := reclaiming(t)
	s.given.Splits = true
	s.Specify(func(spec *core.ClusterSpec) {
		spec.QOS = []core.QOS{{Name: "wide", Limits: core.Limits{PerUser: core.Bounds{Nodes: bound(9)}}}}
	})
	s.Submit(sitetest.In("high"), needs("a:2"), tasks(2, 2), func(spec *core.JobSpec) { spec.QOS = "wide" })
	c := s.update()[0]
	sitetest.Equal(t, "the most nodes", c.Split.MaxNodes, 2)
	takes, _ := s.Queue.Limits.TakesFor(c.Request, []core.Resources{{CPUs: 1}, {CPUs: 1}})
	sitetest.Equal(t, "nodes and free licenses of a start", amounts(takes), []uint64{2, 1})
}

func TestStartAtALimitOnNodesTakesTheCPUsThatItIsGiven(t *testing.T) {
	s := newSite(t, 2)
	s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(1), CPUs: bound(9)}})
	s.Run("n1")
	s.Submit()
	takes, _ := s.Queue.Limits.TakesFor(s.update()[0].Request, []core.Resources{{CPUs: 2}})
	sitetest.Equal(t, "takes", amounts(takes), []uint64{2})
}

func TestDifferentSplitsHaveDifferentNumbers(t *testing.T) {
	s := newSite(t, 2)
	s.given.Splits = true
	s.Submit(tasks(5, 2))
	s.Submit(tasks(6, 2))
	jobs := s.update()
	sitetest.Equal(t, "are equal", jobs[1].Split.Number == jobs[0].Split.Number, false)
}
