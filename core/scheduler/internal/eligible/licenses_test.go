package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

// licensed has five of the license a, of which jobs 1 and 2 hold one each for one and for three hours, and one of b.
func licensed(t *testing.T) *site {
	s := newSite(t, 2)
	s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:5,b:1" })
	s.Run("n1", needs("a:1"), sitetest.Lasts(3*time.Hour))
	s.Run("n1", needs("a:1"))
	return s
}

func TestFirstJobThatLacksALicenseClaimsIt(t *testing.T) {
	long := sitetest.Lasts(2 * time.Hour)
	s := licensed(t)
	s.Submit(needs("a:1"), long)
	s.Submit(needs("a:5"), func(spec *core.JobSpec) { spec.Nice = 1 })
	s.Submit(needs("a:4"), memory(1))
	s.Submit(needs("a:1"), long)
	s.Submit(needs("a:1"))
	s.Submit(needs("b:1"), long)
	s.offers("3@n1,n2 7@n1,n2 8@n1,n2")
	claimants := s.Queue.Claimants()
	sitetest.Equal(t, "the claimant", []any{len(claimants), claimants[0].Rank.ID, claimants[0].Spec}, []any{1, core.JobID(5), s.Job(5).Spec})

	s.preempt(6, Rank{Tier: 9}, "n2")
	s.offers("3@n1,n2 6@n1,n2 7@n1,n2 8@n1,n2")
}

func TestExtendedJobsShareWhatAClaimantLeaves(t *testing.T) {
	s := licensed(t)
	s.Run("n1", needs("b:1"), sitetest.Lasts(3*time.Hour))
	s.Submit(needs("a:1"))
	s.Submit(needs("a:3,b:1"))
	s.Submit(needs("a:1"), sitetest.Lasts(4*time.Hour))
	s.SubmitMany(2, needs("a:1"))
	var ends []time.Time
	for _, c := range s.offers("4@n1,n2 6@n1,n2 7@n1,n2 8@n1,n2") {
		ends = append(ends, s.Queue.LatestEnd(c, nil))
	}
	sitetest.Equal(t, "the latest ends", ends, []time.Time{{}, {}, {}, epoch.Add(3 * time.Hour)})
}

func TestLaterJobsShareWhatAClaimantLeaves(t *testing.T) {
	for want, first := range map[string]sitetest.Edit{"5@n1,n2 6@n1,n2": sitetest.CPUs(1), "5x2@n1,n2": sitetest.Array("1-2"), "6@n1,n2 7@n1,n2": sitetest.Array("1-3")} {
		s := licensed(t)
		s.Run("n1", needs("b:1"), sitetest.Lasts(3*time.Hour))
		s.Submit(needs("a:3,b:1"))
		s.Submit(needs("a:1"), sitetest.Lasts(4*time.Hour), first)
		s.SubmitMany(2, needs("a:1"), sitetest.Lasts(4*time.Hour))
		s.offers(want)
	}
}

func TestClaimantOfALicenseKeepsItsBackfillReservation(t *testing.T) {
	s := licensed(t)
	s.Submit(needs("a:4,b:1"), sitetest.Array("1-2"))
	s.Submit(needs("a:1"), sitetest.Lasts(2*time.Hour))
	s.Submit(sitetest.Lasts(3 * time.Hour))
	s.Queue.Backfill.Load([]core.ExpectedStart{expected(5, time.Hour, "n1"), expected(3, 2*time.Hour, "n2"), expected(3, 9*time.Hour, "n1")})
	s.offers("4@n1,n2 5@n1")
	sitetest.Equal(t, "carried", len(s.Queue.Carried), 1)
	sitetest.Equal(t, "its time", after(s.Queue.licenses.list[0].at), "2h0m0s")
}

func TestClaimOfAnotherPolicyBindsToo(t *testing.T) {
	s := licensed(t)
	s.Submit(needs("a:1"), sitetest.Lasts(2*time.Hour))
	s.Submit(needs("a:1"))
	s.given.LicenseWaits = []LicenseWait{{Rank: Rank{Tier: 9, ID: 70}, Spec: new(sitetest.Submission(needs("a:4")).Spec)}}
	s.offers("4@n1,n2")
	sitetest.Equal(t, "claimants", s.Queue.Claimants(), nil)
}

func TestClaimantThatWaitsForEverLetsJobsWithALimitPass(t *testing.T) {
	s := licensed(t)
	s.Run("n1", needs("a:1"), sitetest.Lasts(core.Unlimited))
	s.Submit(needs("a:5"))
	s.Submit(needs("a:1"), sitetest.Lasts(core.Unlimited))
	s.Submit(needs("a:1"), sitetest.Lasts(99*time.Hour))
	s.offers("6@n1,n2")
}

func TestHeterogeneousJobClaimsTheSumOfItsLicenses(t *testing.T) {
	for name, test := range map[string]struct {
		second   []sitetest.Edit
		isOthers bool
		want     string
	}{
		"too few are free":  {second: []sitetest.Edit{needs("a:2")}, want: "3@n1,n2 4@n1,n2"},
		"enough are free":   {second: []sitetest.Edit{needs("a:1")}, want: "3@n1,n2 4@n1,n2 5@n1,n2"},
		"of another policy": {second: []sitetest.Edit{needs("a:2")}, isOthers: true, want: "3@n1,n2 4@n1,n2 5@n1,n2"},
		"one fits nowhere":  {second: []sitetest.Edit{needs("a:2"), sitetest.CPUs(9)}, want: "3@n1,n2 5@n1,n2"},
	} {
		s := licensed(t)
		s.given.Schedules = func(core.JobID) bool { return !test.isOthers }
		s.SubmitHet(sitetest.Submission(needs("a:2"), sitetest.Lasts(2*time.Hour)), sitetest.Submission(test.second...))
		s.Submit(needs("a:1"), sitetest.Lasts(2*time.Hour))
		sitetest.Equal(t, name, s.Queue.describe(s.update()...), test.want)
	}
}

func TestPreemptionKeepsTheLicensesThatItNeeds(t *testing.T) {
	s := licensed(t)
	s.Submit(needs("a:1"), func(spec *core.JobSpec) { spec.Nice = 1 })
	s.Submit(needs("a:1"), sitetest.Array("1-2"))
	s.Submit(needs("a:1"))
	s.Submit(needs("b:1"))
	s.Submit(needs("a:2"))
	s.preempt(7, Rank{Tier: 9}, "n2")
	s.offers("5@n1,n2 6@n1,n2 7@n1,n2")
}

// reclaiming has four licenses. Jobs 1 and 2 hold one each and may be cancelled, job 3 may be suspended, and job 4 is safe.
func reclaiming(t *testing.T) *site {
	s := newSite(t, 2)
	s.Partitions(
		core.Partition{Name: "main", Preempt: core.PreemptCancel}, core.Partition{Name: "pause", Preempt: core.PreemptSuspend},
		core.Partition{Name: "high", Tier: 2, Jobs: core.JobRules{ReclaimLicenses: new(true)}}, core.Partition{Name: "polite", Tier: 2},
	)
	s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:5" })
	for _, partition := range []string{"main", "main", "pause", "high"} {
		s.Run("n1", sitetest.In(partition), needs("a:1"))
	}
	return s
}

func TestJobMayPreemptForTheLicensesThatItLacks(t *testing.T) {
	for name, test := range map[string]struct {
		partition string
		licenses  core.Gres
		missing   []uint64 // nil: it is not eligible
	}{
		"one is free":         {partition: "high", licenses: "a:1", missing: []uint64{}},
		"two victims":         {partition: "high", licenses: "a:3", missing: []uint64{2}},
		"too few victims":     {partition: "high", licenses: "a:4"},
		"it does not reclaim": {partition: "polite", licenses: "a:2"},
	} {
		s := reclaiming(t)
		s.Submit(sitetest.In(test.partition), needs(test.licenses))
		jobs := s.update()
		sitetest.Equal(t, name, len(jobs) == 1, test.missing != nil)
		for _, c := range jobs {
			var missing []uint64
			for _, take := range c.Missing {
				missing = append(missing, take.Amount)
			}
			sitetest.Equal(t, name+": missing", missing, test.missing)
			sitetest.Equal(t, name+": takes", s.Queue.Takes(c.Record)[0].Amount, 1)
			start := sitetest.StartOn(5, "n2")
			sitetest.Equal(t, name+": may start", []bool{s.Queue.Allows(start), s.Queue.Covers(c, start)}, []bool{missing == nil, missing == nil})
		}
	}
}

func TestPlanTakesEachLicenseFromOneVictim(t *testing.T) {
	s := reclaiming(t)
	s.Submit(sitetest.In("high"), needs("a:2"))
	r, limits := s.update()[0].Request, &s.Queue.Limits
	victims := func(plan *Reclaimed, given []core.JobID, preference map[core.JobID]int) []any {
		all, enough := plan.Victims(limits, r, given, preference)
		return []any{all, enough}
	}
	var plan Reclaimed
	sitetest.Equal(t, "the youngest first", victims(&plan, nil, nil), []any{[]core.JobID{2}, true})
	sitetest.Equal(t, "then the other", victims(&plan, nil, nil), []any{[]core.JobID{1}, true})
	sitetest.Equal(t, "then none", victims(&plan, nil, nil), []any{[]core.JobID(nil), false})
	sitetest.Equal(t, "the policy's choice", victims(new(Reclaimed), nil, map[core.JobID]int{1: 1}), []any{[]core.JobID{1}, true})
	sitetest.Equal(t, "a victim for its node", victims(new(Reclaimed), []core.JobID{1}, nil), []any{[]core.JobID{1}, true})
	sitetest.Equal(t, "a suspended one keeps its own", victims(new(Reclaimed), []core.JobID{3}, nil), []any{[]core.JobID{3, 2}, true})
	sitetest.Equal(t, "may be preempted", []bool{limits.MayBePreempted(s.Job(1)), limits.MayBePreempted(s.Job(4))}, []bool{true, false})

	s.Cancel(4)
	r = s.update()[0].Request
	sitetest.Equal(t, "a job is exiting", victims(new(Reclaimed), nil, nil), []any{[]core.JobID(nil), true})
}

func (s *site) claimants() (ids []core.JobID) {
	for _, wait := range s.Queue.Claimants() {
		ids = append(ids, wait.Rank.ID)
	}
	return ids
}

func TestOnlyLicensesAreClaimed(t *testing.T) {
	s := licensed(t)
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(4)}})
	s.Submit(needs("b:1"), sitetest.CPUs(3))
	s.Submit(needs("a:5"))
	s.Submit(needs("b:1"), sitetest.CPUs(2), sitetest.Lasts(9*time.Hour))
	s.Submit(needs("b:1"), sitetest.CPUs(2))
	jobs := s.offers("5@n1,n2 6@n1,n2")
	sitetest.Equal(t, "claimants", s.claimants(), []core.JobID{4})
	sitetest.Equal(t, "the latest end", s.Queue.LatestEnd(jobs[1], nil), time.Time{})
}

func TestClaimOfAnotherPolicyMayNameLicensesThatNoJobHereNeeds(t *testing.T) {
	s := licensed(t)
	s.Run("n1", needs("b:1"), sitetest.Lasts(5*time.Hour))
	s.Submit(needs("a:1"), sitetest.Lasts(5*time.Hour))
	s.Submit(needs("a:1"), sitetest.Lasts(6*time.Hour))
	other := sitetest.Submission(needs("a:5,b:1"))
	s.given.LicenseWaits = []LicenseWait{{Rank: Rank{Tier: 9, ID: 70}, Spec: &other.Spec}}
	s.offers("4@n1,n2")
}

func TestClaimantOfMoreLicensesThanExistLetsShortJobsPass(t *testing.T) {
	s := licensed(t)
	s.Submit(needs("a:1"))
	other := sitetest.Submission(needs("a:6"))
	s.given.LicenseWaits = []LicenseWait{{Rank: Rank{Tier: 9, ID: 70}, Spec: &other.Spec}}
	s.offers("3@n1,n2")
}

func TestClaimantCountsOnJobsWithoutALimitOnlyAsFarAsItMust(t *testing.T) {
	forEver := sitetest.Lasts(core.Unlimited)
	for _, test := range []struct {
		holds, claims core.Gres
		want          string
	}{
		{holds: "a:1", claims: "a:4"},
		{holds: "a:2", claims: "a:2", want: "4@n1"},
	} {
		s := newSite(t, 1)
		s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:5" })
		s.Run("n1", needs(test.holds), forEver)
		s.Run("n1", needs(test.holds), forEver)
		s.Submit(needs(test.claims))
		s.Submit(needs("a:1"), forEver)
		s.offers(test.want)
	}
}

func TestArrayTakesOnlyTheLicensesOfTheStartsThatItsLimitsAllow(t *testing.T) {
	s := licensed(t)
	s.Run("n1", needs("b:1"), sitetest.Lasts(3*time.Hour))
	s.limit(core.Limits{PerUser: core.Bounds{Jobs: bound(4)}})
	s.Submit(needs("a:3,b:1"))
	s.Submit(needs("a:1"), sitetest.Lasts(4*time.Hour), sitetest.Array("1-9"))
	s.offers("5@n1,n2")

	s.Cancel(4)
	s.preempt(s.Submit(needs("a:2")), Rank{Tier: 9}, "n2")
	s.offers("5@n1,n2 6@n1,n2")
}
