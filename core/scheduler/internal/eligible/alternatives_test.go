package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestAlternativeIsTheSameJobAndAvoidsClaimedNodes(t *testing.T) {
	s := apart(t, 4, 4, 4)
	s.Submit()
	s.Submit(sitetest.In("main,other"), terms(core.Terms{Priority: core.BasePriority + 5}))
	s.given.Claims = []Claim{{ExpectedStart: expected(9, 0, "n2"), Rank: Rank{Tier: 9}}}
	q := &s.Queue
	first := s.offers("2@n1 1@n1")[0]
	var c Candidate
	q.ExpandAlternative(&q.Entries[1], 1, &c)
	sitetest.Equal(t, "the candidate", q.describe(&c), "2/other@n3")
	sitetest.Equal(t, "its job", []any{c.Submitted, c.Record, c.Override}, []any{epoch.UnixMilli(), uint32(1), int8(1)})
	sitetest.Equal(t, "the submission time of the first", first.Submitted, epoch.UnixMilli())

	back := q.OtherPartitions(&c)[0]
	sitetest.Equal(t, "the other partition", q.describe(&back), "2@n1")
	sitetest.Equal(t, "its number and priority", []uint32{back.Alternative, back.Priority}, []uint32{0, first.Priority})
}

func TestCandidateHasTheAssociationOfItsPartition(t *testing.T) {
	s := apart(t, 4, 4)
	s.Submit(sitetest.By("bob"))
	s.Submit()
	s.Submit(sitetest.In("other"))
	s.Submit(sitetest.In("main,other"))
	associations := func(jobs []*Candidate) (all []uint32) {
		for _, c := range jobs {
			all = append(all, c.Association)
		}
		return all
	}
	sitetest.Equal(t, "in its own", associations(s.update()), []uint32{0, 1, 2, 1})
	sitetest.Equal(t, "eligible jobs", s.Queue.JobsByAssociation(), []uint32{1, 2, 1})

	reserved := expected(4, 0, "n2")
	reserved.Partition = "other"
	s.Queue.Backfill.Load([]core.ExpectedStart{reserved})
	s.Queue.Backfill.Firm = true
	sitetest.Equal(t, "with a reservation", associations(s.update()), []uint32{0, 1, 2, 2})

	s.Queue.Backfill.Load(nil)
	s.Run("n1", exclusive)
	sitetest.Equal(t, "once its own is full", associations(s.update()), []uint32{0, 1, 2, 2})
	sitetest.Equal(t, "eligible jobs then", s.Queue.JobsByAssociation(), []uint32{1, 1, 2})
}

func TestJobThatMovesBetweenPartitionsOfTheSameNodesIsCountedInTheNewOne(t *testing.T) {
	s := newSite(t, 1)
	s.Partitions(core.Partition{Name: "main"}, core.Partition{Name: "other"})
	s.limit(core.Limits{PerUser: core.Bounds{Jobs: bound(1)}})
	s.Submit(sitetest.In("main,other"))
	s.offers("1@n1")
	s.Run("n1")
	s.offers("1/other@n1")
	sitetest.Equal(t, "eligible jobs", s.Queue.JobsByAssociation(), []uint32{0, 1})
}
