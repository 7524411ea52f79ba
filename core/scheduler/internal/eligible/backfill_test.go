package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestOnlyTheFirstReservationOfAnArrayCounts(t *testing.T) {
	s := newSite(t, 2)
	s.Submit(sitetest.Array("1-2"))
	c := s.update()[0]
	b := &s.Queue.Backfill
	b.Load([]core.ExpectedStart{expected(1, time.Hour, "n1"), expected(1, 2*time.Hour, "n2")})
	for c.Alternative = range 2 {
		sitetest.Equal(t, "the reservation", b.For(c), &b.Starts[0])
	}
}

func TestJobThatCanHonourItsReservationAsItIsKeepsAllItsNodes(t *testing.T) {
	s := apart(t, 4, 4, 4)
	s.Submit(sitetest.In("other,main"))
	s.Queue.Backfill.Load([]core.ExpectedStart{expected(1, time.Hour, "n2")})
	sitetest.Equal(t, "forgoes", s.offers("1/other@n2,n3")[0].Forgoes, nil)
	s.Queue.Backfill.Firm = true
	s.offers("1/other@n2,n3")
}

func TestSpreadJobKeepsTheNodesOfItsReservation(t *testing.T) {
	s := newSite(t, 3)
	s.Submit(tasks(3, 3), terms(core.Terms{Spread: true}))
	s.Queue.Backfill.Load([]core.ExpectedStart{expected(1, 0, "n1", "n3")})
	s.Queue.Backfill.Firm = true
	sitetest.Equal(t, "nodes", s.offers("1@n1,n3")[0].Nodes, 2)
}

func TestReservationInAPartitionThatIsDownIsIgnored(t *testing.T) {
	s := apart(t, 4, 4)
	s.Submit(sitetest.In("main,other"))
	s.Specify(func(spec *core.ClusterSpec) { spec.Partitions[1].State = core.PartitionDown })
	reserved := expected(1, 0, "n2")
	reserved.Partition = "other"
	s.Queue.Backfill.Load([]core.ExpectedStart{reserved})
	s.Queue.Backfill.Firm = true
	s.offers("1@n1")
}

func TestStartOnNodesOfDifferentSizesIsAllowedOnlyInUnequalShares(t *testing.T) {
	s := sized(t, 1, 4, 4)
	s.given.Splits = true
	s.Submit(tasks(5, 2))
	s.update()
	start := sitetest.StartOn(1, "n1", "n2")
	sitetest.Equal(t, "even shares", s.Queue.Allows(start), false)
	start.Shares = []core.Share{{Tasks: 1}, {Tasks: 4}}
	sitetest.Equal(t, "unequal shares", s.Queue.Allows(start), true)
}
