package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestClaimBindsTheJobsBehindItThatMayOutlastIt(t *testing.T) {
	s := newSite(t, 3)
	s.Submit(sitetest.Lasts(2 * time.Hour))
	s.Submit(sitetest.Lasts(2 * time.Hour))
	s.Submit()
	s.Submit(sitetest.Lasts(time.Hour + time.Minute))
	s.Submit(sitetest.Lasts(core.Unlimited))
	s.Submit(sitetest.Lasts(2*time.Hour), terms(core.Terms{Exclude: "n3"}))
	rank := s.update()[1].Rank()
	hour, never := expected(2, time.Hour, "n1"), core.ExpectedStart{Job: 2, Nodes: []string{"n2"}}
	s.given.Claims = []Claim{{ExpectedStart: hour, Rank: rank}, {ExpectedStart: never, Rank: rank}}
	jobs := s.offers("1@n1,n2,n3 2@n1,n2,n3 3@n1,n2,n3 4@n2,n3 5@n3 6@n2")

	q := &s.Queue
	sitetest.Equal(t, "the latest end of job 3", q.LatestEnd(jobs[2], []string{"n1", "n3"}), hour.At)
	sitetest.Equal(t, "on other nodes", q.LatestEnd(jobs[2], []string{"n2", "n3"}), time.Time{})
	sitetest.Equal(t, "of job 1", q.LatestEnd(jobs[0], []string{"n1"}), time.Time{})
	sitetest.Equal(t, "outlasts", []bool{q.Outlasts(jobs[2], &s.given.Claims[0]), q.Outlasts(jobs[3], &s.given.Claims[0])}, []bool{false, true})

	further := expected(1, 0, "n3")
	q.Enforce([]Claim{{ExpectedStart: further, Rank: jobs[0].Rank()}}, jobs[:3])
	sitetest.Equal(t, "after another claim", q.describe(jobs[:3]...), "1@n1,n2,n3 2@n1,n2 3@n1,n2")
	sitetest.Equal(t, "the latest end then", q.LatestEnd(jobs[2], []string{"n1", "n3"}), further.At)
}

func TestQueueOrderIsByTierPriorityAndID(t *testing.T) {
	s := newSite(t, 1)
	s.Partitions(core.Partition{Name: "main"}, core.Partition{Name: "high", Tier: 2})
	nice := func(spec *core.JobSpec) { spec.Nice = 5 }
	s.Submit(nice)
	s.SubmitMany(2)
	s.Submit(sitetest.In("high"), nice)
	jobs := s.offers("4/high@n1 2@n1 3@n1 1@n1")
	for i := 1; i < len(jobs); i++ {
		a, b := jobs[i-1], jobs[i]
		sitetest.Equal(t, "order", []bool{InQueueOrder(a, b) < 0, b.Rank().Precedes(a.Rank()), a.Rank().Precedes(a.Rank())}, []bool{true, false, false})
	}
	_, byAge := s.Queue.Lines()
	sitetest.Equal(t, "by age", []core.JobID{s.Queue.ID(&byAge[0][0]), s.Queue.ID(&byAge[0][1])}, []core.JobID{4, 1})
	s.Cancel(1)
	s.update()
	_, byAge = s.Queue.Lines()
	sitetest.Equal(t, "the same order", byAge, nil)
}

func TestJobsThatWereRequeuedAfterAFaultKeepTheirNodesForAWhile(t *testing.T) {
	s := newSite(t, 4)
	s.SubmitMany(5)
	keeps := func(nodes string, d time.Duration) core.Pause {
		return core.Pause{Recovery: core.Recovery{Nodes: nodes, Until: epoch.Add(d)}}
	}
	s.given.Source = &editedView{pauses: map[core.JobID]core.Pause{
		2: keeps("n[1-2]", time.Hour), 3: keeps("n[2-3]", time.Minute), 4: keeps("n4", 0),
	}}
	s.offers("1@n4 2@n1,n2,n4 3@n2,n3,n4 4@n4 5@n4")
	sitetest.Equal(t, "the next cycle", s.Queue.Due, epoch.Add(time.Minute))
	s.Now = epoch.Add(time.Minute)
	s.offers("1@n3,n4 2@n1,n2,n3,n4 3@n3,n4 4@n3,n4 5@n3,n4")
}

func TestRerunsOfOneFaultPreferNodesWithoutOneAnother(t *testing.T) {
	s := newSite(t, 3)
	s.SubmitMany(4)
	s.Run("n2")
	s.Run("n3")
	rerun := func(blamed string) core.Pause {
		return core.Pause{Rerun: core.NewMessage("node_blamed", blamed, "ecc"), Recovery: core.Recovery{Nodes: blamed, Until: epoch.Add(time.Hour)}}
	}
	s.given.Source = &editedView{pauses: map[core.JobID]core.Pause{1: rerun("x"), 2: rerun("x"), 3: rerun("y"), 5: rerun("x")}}
	var ranks []*[]uint32
	for _, c := range s.update() {
		ranks = append(ranks, c.Ranks)
	}
	sitetest.Equal(t, "ranks", ranks, []*[]uint32{{0, 1, 0}, {0, 1, 0}, nil, nil})
	starts := []core.Start{sitetest.StartOn(4, "n1"), sitetest.StartOn(1, "n1"), sitetest.StartOn(3, "n1"), sitetest.StartOn(2, "n1")}
	sitetest.Equal(t, "starts on one node", s.Queue.StartsApart(starts), 3)
	starts[3].Nodes = []string{"n3"}
	sitetest.Equal(t, "starts on two nodes", s.Queue.StartsApart(starts), 4)
}

func (s *site) preempt(id core.JobID, rank Rank, nodes ...string) {
	s.given.Preemptions = append(s.given.Preemptions, Preemption{Start: sitetest.StartOn(id, nodes...), Spec: s.Job(id).Spec, Rank: rank})
}

func TestNodesOfAPreemptionAreClosedToTheJobsThatAPolicyServesEarlier(t *testing.T) {
	s := newSite(t, 3)
	s.Partitions(core.Partition{Name: "main"}, core.Partition{Name: "other"})
	s.SubmitMany(4)
	s.Submit(sitetest.In("other"))
	jobs := s.update()
	s.preempt(3, jobs[2].Rank(), "n1", "n2", "gone")
	s.preempt(2, jobs[1].Rank(), "n1")
	jobs = s.offers("1@n3 2@n1,n3 3@n1,n2,n3 4@n1,n2,n3 5/other@n1,n2,n3")
	sitetest.Equal(t, "preempting", []bool{s.Queue.IsPreempting(1), s.Queue.IsPreempting(2)}, []bool{false, true})
	s.Queue.Enforce([]Claim{{ExpectedStart: expected(1, 0, "n1"), Rank: jobs[0].Rank()}}, jobs)
	sitetest.Equal(t, "a claim", s.Queue.describe(jobs[2:4]...), "3@n1,n2,n3 4@n2,n3")

	s.given.Partitions = []string{"other"}
	s.offers("5/other@n3")
}

func TestJobThatPreemptsByQOSStaysOffThePreemptionsOfOthers(t *testing.T) {
	s := newSite(t, 2)
	s.Specify(func(spec *core.ClusterSpec) {
		spec.QOS = []core.QOS{{Name: "low", Preempt: core.PreemptCancel}, {Name: "a", Preempts: []string{"low"}}, {Name: "b", Preempts: []string{"low"}}}
	})
	for _, qos := range []string{"a", "a", "b", "low"} {
		s.Submit(func(spec *core.JobSpec) { spec.QOS = qos })
	}
	s.preempt(1, s.update()[0].Rank(), "n1")
	s.offers("1@n1,n2 2@n1,n2 3@n2 4@n1,n2")
}

func TestStartOfAnEarlierCycleIsAllowedWhileItStillFits(t *testing.T) {
	s := newSite(t, 3)
	s.Partitions(core.Partition{Name: "main", Nodes: "n[1-2]"}, core.Partition{Name: "other", Nodes: "n3"})
	s.Submit(sitetest.In("main,other"))
	s.Submit(func(spec *core.JobSpec) { spec.Hold = true })
	c := s.update()[0]
	for name, test := range map[string]struct {
		start core.Start
		want  [2]bool // Allows and Covers
	}{
		"as offered":        {start: sitetest.StartOn(1, "n2"), want: [2]bool{true, true}},
		"another partition": {start: core.Start{Job: 1, Nodes: []string{"n3"}, Partition: "other"}, want: [2]bool{true, false}},
		"not in its list":   {start: core.Start{Job: 1, Nodes: []string{"n1"}, Partition: "third"}},
		"outside its own":   {start: sitetest.StartOn(1, "n3")},
		"an unknown node":   {start: sitetest.StartOn(1, "n9")},
		"too many nodes":    {start: sitetest.StartOn(1, "n1", "n2")},
		"no nodes":          {start: sitetest.StartOn(1)},
		"a held job":        {start: sitetest.StartOn(2, "n1"), want: [2]bool{false, true}},
		"an unknown job":    {start: sitetest.StartOn(9, "n1"), want: [2]bool{false, true}},
	} {
		sitetest.Equal(t, name, [2]bool{s.Queue.Allows(test.start), s.Queue.Covers(c, test.start)}, test.want)
	}
}

func TestOnlySomeWholeNodeJobsStartBesideSuspendedOnes(t *testing.T) {
	for _, test := range []struct {
		mode string
		want [2]bool // of a plain and of an exclusive job
	}{
		{},
		{mode: core.PreemptSuspend},
	} {
		s := newSite(t, 1)
		if test.mode != "" {
			s.Partitions(core.Partition{Name: "main", Preempt: test.mode}, core.Partition{Name: "high", Tier: 2})
		}
		s.Submit()
		s.Submit(exclusive)
		jobs := s.update()
		sitetest.Equal(t, "needs empty nodes", [2]bool{s.Queue.NeedsEmptyNodes(jobs[0]), s.Queue.NeedsEmptyNodes(jobs[1])}, test.want)
	}
}

func TestJobKeepsItsBackfillReservationUnlessOtherNodesHaveRoomEarlier(t *testing.T) {
	s := newSite(t, 2)
	s.Partitions(core.Partition{Name: "main", Nodes: "n1"}, core.Partition{Name: "other", Nodes: "n2"})
	s.Run("n1", sitetest.CPUs(4))
	s.Run("n2", sitetest.CPUs(4), sitetest.In("other"), sitetest.Lasts(2*time.Hour))
	s.Submit(sitetest.In("main,other"))
	b := &s.Queue.Backfill
	load := func(in time.Duration) {
		reserved := expected(3, in, "n2")
		reserved.Partition = "other"
		b.Load([]core.ExpectedStart{{Job: 3}, reserved, expected(3, 9*time.Hour, "n1")})
	}
	load(time.Hour)
	s.offers("3/other@n2")

	load(2 * time.Hour)
	sitetest.Equal(t, "forgoes", s.offers("3@n1")[0].Forgoes, &b.Starts[1])
	b.Revert(3, s.Now)
	s.Now = epoch.Add(retryInterval)
	s.offers("3/other@n2")
	load(2 * time.Hour)
	s.offers("3@n1")

	b.Revert(3, s.Now)
	load(2 * time.Hour)
	s.Now = s.Now.Add(retryInterval - 1)
	s.offers("3/other@n2")
	sitetest.Equal(t, "is unchanged", s.Queue.Unchanged, false)
	b.Load(nil)
	load(2 * time.Hour)
	s.offers("3@n1")

	b.Load([]core.ExpectedStart{expected(3, time.Hour, "n9")})
	sitetest.Equal(t, "forgoes a reservation that it cannot use", s.offers("3@n1")[0].Forgoes, nil)
}

func TestEachAlternativeHasItsOwnReservationAndPriority(t *testing.T) {
	s := newSite(t, 4)
	s.Partitions(core.Partition{Name: "main", Nodes: "n1", Priority: 1}, core.Partition{Name: "other", Nodes: "n[2-4]", Priority: 2})
	s.Specify(func(spec *core.ClusterSpec) {
		spec.Priority.Partition, spec.Nodes = 100, []core.NodeSpec{{Nodes: "n2", Features: []string{"fast"}}}
	})
	s.Submit(sitetest.In("main,other"), terms(core.Terms{Prefer: "fast"}))
	s.SubmitHet(sitetest.Submission(sitetest.In("main,other")), sitetest.Submission())
	q := &s.Queue
	s.update()
	sitetest.Equal(t, "for a policy that takes none", q.Alternatives(&q.Entries[0]), 0)

	s.given.SeesAlternatives = true
	reserved := expected(1, 0, "n3")
	reserved.Partition = "other"
	q.Backfill.Load([]core.ExpectedStart{expected(1, time.Hour, "n1"), reserved})
	q.Backfill.Firm = true
	s.update()
	sitetest.Equal(t, "alternatives", []int{q.Alternatives(&q.Entries[0]), q.Alternatives(&q.Entries[1]), q.Alternatives(&q.Entries[2])}, []int{1, 0, 0})
	var first, second Candidate
	q.ExpandAlternative(&q.Entries[0], 0, &first)
	q.ExpandAlternative(&q.Entries[0], 1, &second)
	sitetest.Equal(t, "candidates", q.describe(&first, &second), "1/other@n3 1@n1")
	sitetest.Equal(t, "priorities and numbers", []uint32{first.Priority - second.Priority, first.Alternative, second.Alternative}, []uint32{50, 1, 2})
	sitetest.Equal(t, "has lists", []bool{q.HasLists, q.HasComponents}, []bool{true, true})
}

func TestOnlyTheFirstClaimsByRankAreEnforced(t *testing.T) {
	s := newSite(t, 3)
	s.Submit()
	s.given.Claims = []Claim{{ExpectedStart: expected(9, 0, "n1"), Rank: Rank{Tier: 8}}}
	for range maxClaims {
		s.given.Claims = append(s.given.Claims, Claim{ExpectedStart: expected(8, 0, "n2"), Rank: Rank{Tier: 9}})
	}
	c := s.offers("1@n1,n3")[0]
	sitetest.Equal(t, "the latest end on n1", s.Queue.LatestEnd(c, []string{"n1"}), time.Time{})
}

func TestOwnClaimOfAJobDoesNotBoundItsEnd(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.given.Claims = []Claim{{ExpectedStart: expected(1, time.Minute, "n1"), Rank: Rank{Tier: 9}}}
	c := s.offers("1@n1")[0]
	sitetest.Equal(t, "the latest end", s.Queue.LatestEnd(c, []string{"n1"}), time.Time{})
}

func TestRequeuedJobKeepsItsNodesFromTheJobsOfItsTier(t *testing.T) {
	s := newSite(t, 2)
	s.tiered()
	s.SubmitMany(2, sitetest.In("high"))
	recovery := core.Recovery{Nodes: "n1", Until: epoch.Add(time.Hour)}
	s.given.Source = &editedView{pauses: map[core.JobID]core.Pause{2: {Recovery: recovery}}}
	s.offers("1/high@n2 2/high@n1,n2")
	sitetest.Equal(t, "the rank of its claim", s.Queue.Kept[0].Rank, Rank{Tier: 2, Priority: keepPriority, ID: 2})
}
