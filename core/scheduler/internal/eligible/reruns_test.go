package eligible

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

// rerunning has so many running and then pending jobs that are rerun for the fault of one node. The first run on n1 and n2.
func rerunning(t *testing.T, running, pending int) *site {
	s := newSite(t, 3)
	for i := range running {
		s.Run(fmt.Sprint("n", 1+i/4))
	}
	s.SubmitMany(pending)
	pauses := map[core.JobID]core.Pause{}
	for i := range running + pending {
		pauses[core.JobID(i+1)] = core.Pause{
			Rerun: core.NewMessage("node_blamed", "x", "ecc"), Recovery: core.Recovery{Nodes: "x", Until: epoch.Add(time.Hour)},
		}
	}
	s.given.Source = &editedView{pauses: pauses}
	return s
}

func TestOnlySoManyRerunsPreferNodesWithoutOneAnother(t *testing.T) {
	for running, want := range map[int]*[]uint32{maxApart - 1: {1, 1, 0}, maxApart: nil} {
		sitetest.Equal(t, "ranks", rerunning(t, running, 1).update()[0].Ranks, want)
	}
}

func TestOnlySoManyRerunsStartApart(t *testing.T) {
	for running, want := range map[int]int{maxApart - 2: 1, maxApart - 1: 2} {
		s := rerunning(t, running, 2)
		jobs := s.update()
		starts := []core.Start{sitetest.StartOn(jobs[0].ID, "n3"), sitetest.StartOn(jobs[1].ID, "n3")}
		sitetest.Equal(t, "starts", s.Queue.StartsApart(starts), want)
	}
}

func TestOtherJobsShareANodeBesideReruns(t *testing.T) {
	s := rerunning(t, 0, 2)
	starts := []core.Start{sitetest.StartOn(s.Submit(), "n3"), sitetest.StartOn(s.Submit(), "n3")}
	s.update()
	sitetest.Equal(t, "starts", s.Queue.StartsApart(starts), 2)
}

func TestRanksOfARerunFollowTheOthers(t *testing.T) {
	s := rerunning(t, 1, 2)
	sitetest.Equal(t, "at first", s.update()[0].Ranks, &[]uint32{1, 0, 0})
	s.Start(2, "n3")
	sitetest.Equal(t, "after a start", s.update()[0].Ranks, &[]uint32{1, 0, 1})
}
