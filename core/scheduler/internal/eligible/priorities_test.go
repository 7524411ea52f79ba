package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

// scores is a cluster.Site with a priority for each job or partition.
type scores struct{ of map[any]uint32 }

func (s *scores) Priority(job *core.Job, partition string) (uint32, float64, bool) {
	return s.of[int(job.ID)] + s.of[partition], 0, true
}

func TestQueueFollowsTheSitesScoresInThePartitionOfEachJob(t *testing.T) {
	s := newSite(t, 2)
	s.Partitions(core.Partition{Name: "main", Nodes: "n1"}, core.Partition{Name: "b", Nodes: "n2"})
	s.Submit(sitetest.In("main,b"))
	s.Submit()
	s.given.Site = &scores{of: map[any]uint32{1: 2, 2: 1, "main": 10, "b": 5}}
	s.offers("1@n1 2@n1")
	s.given.Site = &scores{of: map[any]uint32{1: 2, 2: 3, "main": 10, "b": 20}}
	s.offers("2@n1 1@n1")
	sitetest.Equal(t, "is unchanged", s.Queue.Unchanged, false)
	s.Run("n1", exclusive)
	s.offers("1/b@n2 2@n1")
}

func TestQueueFollowsFairShare(t *testing.T) {
	s := newSite(t, 2)
	s.Specify(func(spec *core.ClusterSpec) {
		spec.Priority.FairShare = 1000
		spec.Accounts = []core.Account{{Name: "physics"}}
		for _, name := range []string{"ann", "bob"} {
			spec.Users = append(spec.Users, core.User{Name: name, Accounts: []core.Membership{{Account: "physics"}}})
		}
	})
	s.Submit(physics)
	s.Submit(physics, sitetest.By("bob"))
	s.offers("1@n1,n2 2@n1,n2")
	running := s.Run("n1", physics)
	s.Now = s.Now.Add(time.Hour)
	s.Finish(running)
	s.offers("2@n1,n2 1@n1,n2")
}

func TestFixedPriorityIsAnOverride(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.Submit(terms(core.Terms{Priority: core.BasePriority + 5}))
	jobs := s.offers("2@n1 1@n1")
	sitetest.Equal(t, "overrides", []bool{jobs[0].Override != 0, jobs[1].Override != 0}, []bool{true, false})
}

func TestJobOfAHigherTierPassesTheClaimOnALicense(t *testing.T) {
	s := licensed(t)
	s.Partitions(core.Partition{Name: "main"}, core.Partition{Name: "high", Tier: 2})
	s.Submit(needs("a:5"))
	s.Submit(needs("a:1"), sitetest.Lasts(9*time.Hour), sitetest.In("high"))
	s.offers("4/high@n1,n2")
	s.Submit(needs("a:5"), sitetest.In("high"))
	s.Submit(needs("a:1"), sitetest.Lasts(9*time.Hour), sitetest.In("high"))
	s.offers("4/high@n1,n2")
}
