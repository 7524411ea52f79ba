package gate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

// claims checks those of the last pass, such as "2 policy 1h0m0s n1,n2 kept".
func (s *site) claims(want ...string) {
	s.T.Helper()
	var got []string
	for _, c := range s.stage.lookahead.claims {
		kind, at := [...]string{byPolicy: "policy", forExclusion: "exclusion", forDeferral: "deferral"}[c.kind], "never"
		if !c.At.IsZero() {
			at = c.At.Sub(epoch).String()
		}
		text := fmt.Sprint(c.Job, " ", kind, " ", at, " ", strings.Join(c.Nodes, ","))
		if c.keepsNodes {
			text += " kept"
		}
		got = append(got, text)
	}
	sitetest.Equal(s.T, "claims", got, want)
}

func reservation(id core.JobID, after time.Duration, nodes ...string) core.ExpectedStart {
	return core.ExpectedStart{Job: id, At: epoch.Add(after), Nodes: nodes}
}

func (s *site) reserve(starts ...core.ExpectedStart) { s.queue.Backfill.Load(starts) }

func TestJobThatAnExclusionLeavesTooFewNodesKeepsThemForLater(t *testing.T) {
	s := newSite(t, 3)
	s.Run("n1", sitetest.By("bob"))
	s.Run("n3", sitetest.By("bob"), sitetest.Lasts(5*time.Hour))
	s.Run("n3", sitetest.By("bob"), sitetest.Lasts(3*time.Hour))
	s.Submit(sitetest.Wide(2))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(time.Hour))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(2*time.Hour))
	s.Submit(sitetest.Lasts(2 * time.Hour))
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("5@n1,n2,n3 6@n3 7@")
	s.claims("4 exclusion 1h0m0s n1,n2 kept")
	s.defers("4 r: another user")
	sitetest.Equal(t, "carried", len(s.queue.Carried), 1)
	sitetest.Equal(t, "the nodes that the job could use", s.stage.Deferred[0].Size, 3)
	sitetest.Equal(t, "its exclusions", s.stage.Excluded(4, core.DefaultPartition), map[string]string{"n1": "r: another user", "n3": "r: another user"})
	sitetest.Equal(t, "no exclusion by a claimant is shown", s.stage.Excluded(6, core.DefaultPartition), map[string]string{})
}

func TestPolicyReservesUnlessAnExclusionEndsBeforeItsNodesAreFree(t *testing.T) {
	for limit, want := range map[time.Duration][]string{time.Hour: {"3 exclusion 1h0m0s n1 kept"}, 2 * time.Hour: nil, 3 * time.Hour: nil} {
		s := newSite(t, 2)
		s.Run("n1", sitetest.By("bob"), sitetest.Lasts(limit))
		s.Run("n2", sitetest.CPUs(4), sitetest.Lasts(2*time.Hour))
		s.Submit()
		s.rule("r", each(apart), abi.InputRunning)
		offered := s.pass()
		s.claims(want...)
		sitetest.Equal(t, "is withdrawn from the policy", offered == "", want != nil)
		if want != nil {
			s.defers("3 r: another user")
		}
	}
}

func TestPermanentVerdictsAndJobsThatCanStartHaveNoClaim(t *testing.T) {
	s := newSite(t, 2)
	s.Run("n1", sitetest.By("bob"))
	s.Submit(sitetest.By("never"))
	s.Submit(sitetest.By("not there"), sitetest.Wide(2))
	s.Submit()
	s.rule("r", each(func(job abi.GateJob, r *abi.GateRequest, a *abi.GateAnswer) {
		switch job.User {
		case "never":
			a.Defer(job.ID, "never")
		case "not there":
			a.Exclude([]string{"n1"}, "not there", job.ID)
		default:
			apart(job, r, a)
		}
	}), abi.InputRunning)
	s.offers("4@n2")
	s.claims()
	sitetest.Equal(t, "has looked ahead", s.stage.HasLookedAhead(), true)
	s.gates[0].Shadow = func(core.ShadowFinding) {}
	s.pass()
	sitetest.Equal(t, "has looked ahead for a shadow", s.stage.HasLookedAhead(), false)
}

func TestOnlyTheFirstJobForSomeNodesHasAClaim(t *testing.T) {
	s := newSite(t, 3)
	s.Partitions(core.Partition{Name: "main", Nodes: "n[1-2]"}, core.Partition{Name: "other", Nodes: "n3"})
	s.Run("n1", sitetest.By("bob"))
	s.Run("n3", sitetest.By("bob"), sitetest.In("other"), sitetest.Lasts(2*time.Hour))
	for range 2 {
		s.Submit(sitetest.Wide(2))
		s.Submit(sitetest.In("other"))
	}
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("")
	s.claims("3 exclusion 1h0m0s n1,n2 kept", "4 exclusion 2h0m0s n3 kept")
}

func TestJobThatWaitsForEverDoesNotTakeTheNextOnesClaim(t *testing.T) {
	s := newSite(t, 3)
	s.Run("n1", sitetest.By("bob"), sitetest.CPUs(4), sitetest.Lasts(core.Unlimited))
	s.Run("n2", sitetest.By("bob"))
	s.Submit(sitetest.Wide(3))
	s.Submit(sitetest.Wide(2))
	s.rule("r", each(apart), abi.InputRunning)
	s.pass()
	s.claims("3 exclusion never n2,n3,n1 kept", "4 exclusion 1h0m0s n2,n3 kept")
}

func TestClaimsOfAPassAreBounded(t *testing.T) {
	s := newSite(t, maxClaims+2)
	var reserved []core.ExpectedStart
	for i := range maxClaims + 2 {
		reserved = append(reserved, reservation(s.Submit(), time.Hour, fmt.Sprint("n", i+1)))
	}
	s.rule("r", limited(99, overall), abi.InputCounts)
	s.reserve(reserved...)
	s.pass()
	sitetest.Equal(t, "claims", len(s.stage.lookahead.claims), maxClaims)
}

func TestJobThatOthersKeepAtASharedLimitCountsAsRunning(t *testing.T) {
	s := newSite(t, 2)
	for hours := range 3 {
		s.Run("n1", sitetest.By("bob"), sitetest.Lasts(time.Duration(hours+1)*time.Hour))
	}
	s.Submit(sitetest.CPUs(3))
	s.Submit(sitetest.CPUs(3))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(2*time.Hour))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(2*time.Hour+time.Minute))
	s.rule("cap", limited(4, overall), abi.InputCounts)
	s.offers("6@n1,n2")
	s.claims("4 deferral 2h0m0s n2")
	s.defers("4 cap: too many", "5 cap: too many", "7 cap: too many behind a claim")
	sitetest.Equal(t, "reasons", []string{s.reason(4), s.reason(7)}, []string{"Policy cap: too many", "Priority"})
	sitetest.Equal(t, "carried", s.queue.Carried, nil)
}

func TestJobBeyondItsOwnersQuotaHasNoClaim(t *testing.T) {
	physics := func(spec *core.JobSpec) { spec.Account = "physics" }
	onlyKnown := func(r *abi.GateRequest, a *abi.GateAnswer) error {
		if len(r.Jobs) > 0 && r.Jobs[0].User == stranger {
			return limited(0, perUser)(r, a)
		}
		return limited(4, perUser)(r, a)
	}
	perAccount := func(job abi.GateJob) string { return job.Account }
	asRequested := func(job abi.GateJob) string { return job.Request.Account }
	for name, test := range map[string]struct {
		running  string
		rule     answerer
		hasClaim bool
	}{
		"of its user":              {running: "ann", rule: limited(4, perUser)},
		"of its account":           {running: "bob", rule: limited(4, perAccount)},
		"of the requested account": {running: "bob", rule: limited(4, asRequested)},
		"for listed users":         {running: "ann", rule: onlyKnown},
		"a cap that it has filled": {running: "ann", rule: limited(4, overall), hasClaim: true},
	} {
		s := newSite(t, 2)
		s.Run("n1", sitetest.By(test.running), physics, sitetest.CPUs(3))
		s.Submit(sitetest.CPUs(4), physics)
		s.rule("plain", each(func(job abi.GateJob, _ *abi.GateRequest, _ *abi.GateAnswer) {
			sitetest.Equal(t, "the user for a rule that counts nothing", job.User, "ann")
		}), abi.InputState)
		s.rule("limit", test.rule, abi.InputCounts, abi.InputRequests)
		s.offers("")
		sitetest.Equal(t, name, len(s.stage.lookahead.claims) == 1, test.hasClaim)
	}
}

func TestShortenedJobEndsBeforeTheFirstClaimOnlyIfItWouldBeDeferredBesideIt(t *testing.T) {
	for most, want := range map[float64]int64{6: epoch.Add(time.Hour).UnixMilli(), 7: 0} {
		s := reservedUnderACap(t, most)
		shortened := func(spec *core.JobSpec) { spec.Terms = &core.Terms{MinTime: time.Minute} }
		s.Submit(shortened, sitetest.Lasts(2*time.Hour))
		s.Submit(shortened)
		s.pass()
		jobs := s.window.Jobs[len(s.window.Jobs)-2:]
		sitetest.Equal(t, "jobs and ends", []int64{int64(jobs[0].ID), jobs[0].EndsBy, jobs[1].EndsBy}, []int64{6, want, 0})
	}
}

// reservedUnderACap has job 2 reserved for both nodes in an hour. Jobs 3 and 4 last longer, and 5 does not.
func reservedUnderACap(t *testing.T, most float64) *site {
	s := newSite(t, 2)
	s.Run("n1", sitetest.CPUs(4))
	s.Submit(sitetest.Wide(2))
	s.SubmitMany(2, sitetest.Lasts(2*time.Hour))
	s.Submit(sitetest.Lasts(time.Minute))
	s.rule("cap", limited(most, overall), abi.InputCounts)
	s.reserve(reservation(2, time.Hour, "n1", "n2"), reservation(2, 2*time.Hour, "n1", "n2"))
	return s
}

func TestJobWithABackfillReservationCountsAsRunningForThoseThatOutlastIt(t *testing.T) {
	s := reservedUnderACap(t, 6)
	s.offers("2@n1,n2 5@n1,n2")
	s.claims("2 policy 1h0m0s n1,n2")
	s.defers("3 cap: too many behind a claim", "4 cap: too many behind a claim")
	sitetest.Equal(t, "restricts", s.stage.Restricts, true)

	s.preemptions = []eligible.Preemption{{Start: sitetest.StartOn(3, "n2"), Spec: s.Job(3).Spec, Rank: eligible.Rank{Tier: 9}}}
	s.pass()
	s.defers("4 cap: too many behind a claim")

	s.preemptions = nil
	s.reserve(reservation(2, time.Hour, "n1"), reservation(3, time.Hour, "n9"))
	s.offers("2@n1,n2 3@n1,n2 4@n1,n2 5@n1,n2")
	s.claims()
}

func TestReservedJobThatAnEarlierClaimDefersHasNone(t *testing.T) {
	s := reservedUnderACap(t, 7)
	s.reserve(reservation(2, time.Hour, "n1", "n2"), reservation(3, time.Hour, "n2"), reservation(4, time.Hour, "n2"))
	s.offers("2@n1,n2 3@n1,n2 5@n1,n2")
	s.claims("2 policy 1h0m0s n1,n2", "3 policy 1h0m0s n2")
}

func TestReservedJobKeepsItsNodesOnceItsExclusionHasEnded(t *testing.T) {
	s := newSite(t, 2)
	other := s.Run("n1", sitetest.By("bob"))
	s.Run("n2", sitetest.CPUs(4), sitetest.Lasts(2*time.Hour))
	s.Submit(sitetest.Wide(2))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(3*time.Hour))
	s.rule("r", each(func(job abi.GateJob, r *abi.GateRequest, a *abi.GateAnswer) {
		if job.User == "ann" {
			apart(job, r, a)
		}
	}), abi.InputRunning)
	s.offers("4@")
	s.Finish(other)
	s.reserve(reservation(3, 2*time.Hour, "n1", "n2"))
	s.offers("3@n1,n2 4@")
	s.claims("3 policy 2h0m0s n1,n2 kept")
	sitetest.Equal(t, "restricts", s.stage.Restricts, true)
}

func TestComponentsClaimDifferentNodesForOneTime(t *testing.T) {
	s := newSite(t, 2)
	s.Run("n1", sitetest.By("bob"))
	s.Run("n2", sitetest.By("bob"), sitetest.Lasts(2*time.Hour))
	s.SubmitHet(sitetest.Submission(), sitetest.Submission(func(spec *core.JobSpec) { spec.Terms = &core.Terms{NodeList: "n1"} }))
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("")
	s.claims("4 exclusion 2h0m0s n1 kept", "3 exclusion 2h0m0s n2 kept")
}

func TestComponentsThatAnExclusionLeavesOneNodeClaimTheOther(t *testing.T) {
	s := newSite(t, 2)
	s.Run("n1", sitetest.By("bob"))
	s.SubmitHet(sitetest.Submission(), sitetest.Submission())
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("")
	s.defers("2 r: another user", "3 r: another user")
	s.Register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
	s.offers("2@n2,n3 3@n2,n3")
	s.claims()
}

func TestHeterogeneousJobIsJudgedWhole(t *testing.T) {
	s := newSite(t, 3)
	s.SubmitHet(sitetest.Submission(sitetest.CPUs(2)), sitetest.Submission(sitetest.CPUs(2)), sitetest.Submission())
	s.SubmitHet(sitetest.Submission(sitetest.CPUs(2)), sitetest.Submission(sitetest.CPUs(2)))
	s.rule("quota", limited(4, perUser), abi.InputCounts)
	s.offers("4@n1,n2,n3 5@n1,n2,n3")
	s.defers("1 quota: too many", "2 quota: too many", "3 quota: too many")
	s.claims()
	s.Run("n1")
	s.offers("")
}

func (s *site) checkClaims(plan core.Plan, reserved ...core.ExpectedStart) string {
	s.stage.CheckClaims(s.T.Context(), s.cycle(), &s.window, &plan, reserved)
	return fmt.Sprint(describePlan(&plan), " ", s.stage.Unfinished)
}

func TestPlanEndsWhereItsReservationsDifferFromTheClaims(t *testing.T) {
	for name, test := range map[string]struct {
		reserved []core.ExpectedStart
		want     string
	}{
		"the same":      {reserved: []core.ExpectedStart{reservation(2, time.Hour, "n1", "n2")}, want: "3 5 false"},
		"none":          {want: " true"},
		"another time":  {reserved: []core.ExpectedStart{reservation(2, time.Minute, "n1", "n2")}, want: " true"},
		"other nodes":   {reserved: []core.ExpectedStart{reservation(2, time.Hour, "n2", "n1")}, want: " true"},
		"a further one": {reserved: []core.ExpectedStart{reservation(2, time.Hour, "n1", "n2"), reservation(4, time.Hour, "n1")}, want: "3 true"},
	} {
		s := reservedUnderACap(t, 99)
		s.pass()
		sitetest.Equal(t, name, s.checkClaims(planOf(sitetest.StartOn(3, "n2"), sitetest.StartOn(5, "n2")), test.reserved...), test.want)
	}
}

func TestPolicyThatDoesNotSettleStartsJobsInItsSecondPass(t *testing.T) {
	s := reservedUnderACap(t, 99)
	for _, want := range []string{" true", "3 false", " true"} {
		s.pass()
		sitetest.Equal(t, "the plan", s.checkClaims(planOf(sitetest.StartOn(3, "n2"))), want)
	}
}

func TestPassCommitsOnlyTheStartsBetweenTwoClaimants(t *testing.T) {
	s := reservedUnderACap(t, 99)
	reserved := reservation(4, time.Hour, "n1")
	s.reserve(reserved)
	s.pass()
	sitetest.Equal(t, "the plan", s.checkClaims(planOf(sitetest.StartOn(3, "n2"), sitetest.StartOn(5, "n2")), reserved), "3 true")
}

func TestStartsThatOutlastAClaimAreJudgedTogether(t *testing.T) {
	for most, want := range map[float64]string{7: "3 true", 8: "3 4 false"} {
		s := reservedUnderACap(t, most)
		s.pass()
		sitetest.Equal(t, "the plan", s.checkClaims(planOf(sitetest.StartOn(3, "n2"), sitetest.StartOn(4, "n2")), s.queue.Backfill.Starts[0]), want)
	}
	s := reservedUnderACap(t, 8)
	s.pass()
	sitetest.Equal(t, "after a short job", s.checkClaims(planOf(sitetest.StartOn(5, "n2"), sitetest.StartOn(3, "n2"), sitetest.StartOn(4, "n2")), s.queue.Backfill.Starts[0]), "5 3 true")
}

func TestForecastDefersAJobUntilItsExclusionEnds(t *testing.T) {
	s := newSite(t, 2)
	s.isForecast = true
	s.Run("n1", sitetest.By("bob"), sitetest.Lasts(time.Minute))
	s.Run("n1", sitetest.By("bob"))
	s.Run("n2", sitetest.Lasts(3*time.Hour))
	s.Submit(sitetest.Wide(2))
	s.Submit(sitetest.CPUs(4))
	s.Submit()
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("6@n2")
	s.defers("4 r: another user until 1h0m0s", "5 r: another user until 1h0m0s")
	sitetest.Equal(t, "has looked ahead", s.stage.HasLookedAhead(), false)

	s.reserve(reservation(4, time.Hour, "n1", "n2"))
	s.offers("4@n1,n2 6@n2")
	sitetest.Equal(t, "asks for whole nodes", s.window.Jobs[0].Whole, true)

	s.reserve()
	s.Now = epoch.Add(time.Hour)
	s.offers("4@n1,n2 5@n1,n2 6@n1,n2")
}

func TestForecastStartsThatARuleKeepsApartConflict(t *testing.T) {
	s := newSite(t, 2)
	s.Run("n2", sitetest.By("cy"))
	s.Submit()
	s.Submit(sitetest.By("bob"))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(core.Unlimited))
	s.SubmitMany(2)
	s.rule("plain", deferring(2, 3, 4, 5, 6))
	s.rule("r", each(apart), abi.InputRunning)
	s.pass()
	conflicts := Conflicts(t.Context(), s.cycle(), &s.queue, []core.ExpectedStart{
		reservation(6, 9*time.Hour, "n1"), reservation(2, 0, "n1"), reservation(3, time.Hour-time.Second, "n1"),
		reservation(4, time.Hour, "n1"), reservation(5, time.Hour, "n2"),
	})
	sitetest.Equal(t, "conflicts", conflicts, map[core.JobID]bool{3: true, 6: true})
	sitetest.Equal(t, "the time of the last question", s.requests[len(s.requests)-1].Now, epoch.Add(9*time.Hour).UnixMilli())
}

func TestLookaheadAsksNoShadowRuleAndNothingTwice(t *testing.T) {
	s := reservedUnderACap(t, 6)
	s.rule("shadow", func(r *abi.GateRequest, _ *abi.GateAnswer) error {
		sitetest.Equal(t, "the running jobs that a shadow sees", len(r.Running), 1)
		return nil
	}, abi.InputRunning).Shadow = func(core.ShadowFinding) {}
	s.pass()
	s.pass()
	sitetest.Equal(t, "asked without a change", s.asked(), "")
}

func TestVerdictsFollowTheNodesAndTheJobOfAClaim(t *testing.T) {
	s := newSite(t, 2)
	s.Submit()
	s.Submit(sitetest.By("bob"))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(2*time.Hour))
	s.rule("r", each(apart), abi.InputRunning)
	for _, test := range []struct {
		reserved core.ExpectedStart
		want     string
	}{
		{reserved: reservation(1, time.Hour, "n1"), want: "3@n2"},
		{reserved: reservation(1, time.Hour, "n2"), want: "3@n1"},
		{reserved: reservation(2, time.Hour, "n2"), want: "3@n1,n2"},
	} {
		s.reserve(test.reserved)
		s.offers("1@n1,n2 2@n1,n2 " + test.want)
	}
}

func TestJobHasAClaimInEachOfItsPartitionsAndCountsOnce(t *testing.T) {
	s := threePartitions(t)
	s.seesAlternatives = true
	s.Submit(sitetest.In("a,b"), sitetest.Lasts(9*time.Hour))
	s.Submit(sitetest.In("c"), sitetest.Lasts(9*time.Hour))
	s.rule("cap", limited(1, overall), abi.InputCounts)
	other := reservation(1, time.Hour, "n3")
	other.Partition = "b"
	s.reserve(reservation(1, time.Hour, "n1"), other)
	s.offers("1/a@n1,n2 1/b@n3,n4")
	s.claims("1 policy 1h0m0s n1", "1 policy 1h0m0s n3")
	moved := other
	moved.Partition = ""
	sitetest.Equal(t, "a plan that reserves in one", s.checkClaims(planOf(), s.queue.Backfill.Starts[0], moved), " true")

	s.gates = nil
	s.rule("larger", limited(2, overall), abi.InputCounts)
	s.offers("1/a@n1,n2 1/b@n3,n4 2/c@n5")
}

func TestJobBehindOneThatWaitsForItsNodesHasNoClaim(t *testing.T) {
	s := newSite(t, 2)
	s.Run("n1", sitetest.By("bob"))
	s.Submit(sitetest.By("bob"), sitetest.Wide(2), sitetest.CPUs(4))
	s.Submit(sitetest.Wide(2))
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("2@n1,n2")
	s.claims()
}

func TestJobsWithoutAnAccountShareNoQuota(t *testing.T) {
	s := newSite(t, 2)
	s.Run("n1", sitetest.By("bob"))
	s.Submit()
	s.rule("r", each(func(job abi.GateJob, r *abi.GateRequest, a *abi.GateAnswer) {
		if job.User == "ann" && len(r.Running) > 0 {
			a.Defer(job.ID, "ann waits for all")
		}
	}), abi.InputRunning)
	s.pass()
	s.claims("2 deferral 1h0m0s n1")
}

func TestForecastGivesEachJobTheEndOfItsOwnExclusion(t *testing.T) {
	s := newSite(t, 4)
	s.isForecast = true
	for hours, node := range []string{"n1", "n2", "n3", "n4"} {
		s.Run(node, sitetest.By("bob"), sitetest.Lasts(time.Duration(hours+1)*time.Hour))
	}
	for nodes := range uint32(4) {
		s.Submit(sitetest.Wide(nodes + 1))
	}
	s.rule("r", each(apart), abi.InputRunning)
	s.pass()
	s.defers("5 r: another user until 1h0m0s", "6 r: another user until 2h0m0s", "7 r: another user until 3h0m0s", "8 r: another user until 4h0m0s")
}

func TestForecastStartsBeyondACapConflictExceptTheFirst(t *testing.T) {
	for most, want := range map[float64]map[core.JobID]bool{0: {2: true}, 1: {2: true}, 2: {}} {
		s := newSite(t, 2)
		s.SubmitMany(2)
		s.rule("cap", limited(most, overall), abi.InputCounts)
		s.pass()
		sitetest.Equal(t, "conflicts", Conflicts(t.Context(), s.cycle(), &s.queue, []core.ExpectedStart{reservation(1, 0, "n1"), reservation(2, 0, "n2")}), want)
	}
}

func TestJobIsBoundOnlyByTheClaimsAheadOfIt(t *testing.T) {
	s := newSite(t, 2)
	for range 2 {
		s.Submit(sitetest.Lasts(2 * time.Hour))
		s.Submit()
	}
	s.rule("cap", limited(1, overall), abi.InputCounts)
	s.reserve(reservation(2, time.Hour, "n1"), reservation(4, time.Hour, "n2"))
	s.offers("1@n1,n2 2@n1,n2 4@n1,n2")
	s.defers("3 cap: too many behind a claim")
}

func TestReservationAloneRestrictsNothingAndKeepsNoNodes(t *testing.T) {
	s := reservedUnderACap(t, 99)
	for range 2 {
		s.offers("2@n1,n2 3@n1,n2 4@n1,n2 5@n1,n2")
		s.claims("2 policy 1h0m0s n1,n2")
		sitetest.Equal(t, "restricts", s.stage.Restricts, false)
	}
	s.rule("first", deferring(2))
	s.reserve(reservation(2, time.Hour, "n1", "n2"), reservation(5, time.Hour, "n1"))
	s.pass()
	s.claims("5 policy 1h0m0s n1")
	sitetest.Equal(t, "restricts with a deferral", s.stage.Restricts, true)
}

func TestReservedJobKeepsItsNodesOnlyIfItsExclusionIsTemporary(t *testing.T) {
	always := func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) { a.Exclude([]string{"n1"}, "no", job.ID) }
	for want, rule := range map[string]answerer{"3 policy 1h0m0s n2 kept": each(apart), "3 policy 1h0m0s n2": each(always)} {
		s := newSite(t, 2)
		s.Run("n1", sitetest.By("bob"), sitetest.Lasts(2*time.Hour))
		s.Run("n2", sitetest.CPUs(4))
		s.Submit()
		s.rule("r", rule, abi.InputRunning)
		s.reserve(reservation(3, time.Hour, "n2"))
		s.offers("3@n2")
		s.claims(want)
	}
}

func TestOnlySoManyReasonsOfDeferralsAreExamined(t *testing.T) {
	for quotas, want := range map[int][]string{maxClaims - 1: {"9 deferral 1h0m0s n1"}, maxClaims: nil} {
		s := newSite(t, 1)
		s.Run("n1", sitetest.By("bob"))
		s.SubmitMany(quotas, sitetest.By("bob"))
		s.Submit()
		s.rule("r", each(func(job abi.GateJob, r *abi.GateRequest, a *abi.GateAnswer) {
			if len(r.Running) > 0 && job.User != stranger {
				a.Defer(job.ID, fmt.Sprint("reason ", job.ID))
			}
		}), abi.InputRunning)
		s.pass()
		s.claims(want...)
	}
}

func TestQuotaIsThatOfTheJobsOwnUserOrAccount(t *testing.T) {
	in := func(account string) sitetest.Edit { return func(spec *core.JobSpec) { spec.Account = account } }
	for user, want := range map[string][]string{"ann": nil, "bob": {"2 deferral 1h0m0s n1"}} {
		s := newSite(t, 1)
		s.Run("n1", sitetest.By(user), in("art"))
		s.Submit(in("physics"))
		s.rule("r", each(func(job abi.GateJob, r *abi.GateRequest, a *abi.GateAnswer) {
			if job.User == "ann" && len(r.Running) > 0 {
				a.Defer(job.ID, "ann waits for all")
			}
		}), abi.InputRunning)
		s.pass()
		s.claims(want...)
	}
}

func TestClaimForAnExclusionNamesThePartitionOfItsNodes(t *testing.T) {
	s := threePartitions(t)
	s.Run("n1", sitetest.By("bob"), sitetest.In("a"))
	s.Submit(sitetest.In("c,a"), sitetest.Wide(2))
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("")
	sitetest.Equal(t, "partitions", []string{s.queue.Carried[0].Partition, s.stage.Deferred[0].Partition}, []string{"a", "a"})
}

func TestJobPastItsLimitStillExcludesAndItsClaimantIsDueNow(t *testing.T) {
	s := newSite(t, 1)
	s.Run("n1", sitetest.By("bob"))
	s.Submit()
	s.rule("r", each(apart), abi.InputRunning)
	s.Now = epoch.Add(2 * time.Hour)
	s.offers("")
	s.claims("2 exclusion 2h0m0s n1 kept")
	sitetest.Equal(t, "a plan without its reservation", s.checkClaims(planOf()), " false")
}

func TestLaterClaimTakesOtherNodesOrIsNotMade(t *testing.T) {
	const first = "4 exclusion 1h0m0s n1,n2 kept"
	for nodes, want := range map[uint32][]string{1: {first, "5 exclusion 2h0m0s n3 kept"}, 2: {first}} {
		s := newSite(t, 3)
		s.Partitions(core.Partition{Name: "main", Nodes: "n[1-2]"}, core.Partition{Name: "other", Nodes: "n[2-3]"})
		s.Run("n1", sitetest.By("bob"))
		s.Run("n2", sitetest.By("bob"))
		s.Run("n3", sitetest.By("bob"), sitetest.In("other"), sitetest.Lasts(2*time.Hour))
		s.Submit(sitetest.Wide(2))
		s.Submit(sitetest.In("other"), sitetest.Wide(nodes))
		s.rule("r", each(apart), abi.InputRunning)
		s.pass()
		s.claims(want...)
	}
}

func TestJobThatCanStartOrHasNoExclusionLeavesTheClaimToTheNext(t *testing.T) {
	s := newSite(t, 2)
	s.Run("n1", sitetest.By("bob"))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(time.Minute))
	s.Submit(sitetest.Wide(2))
	s.rule("r", each(apart), abi.InputRunning)
	s.offers("2@n1,n2")
	s.claims("3 exclusion 1h0m0s n1,n2 kept")
}

func TestClaimOfAComponentBindsOnlyOtherHeterogeneousJobs(t *testing.T) {
	s := newSite(t, 2)
	component := sitetest.Submission(sitetest.CPUs(2), sitetest.Lasts(2*time.Hour))
	s.SubmitHet(component, sitetest.Submission())
	s.SubmitHet(component, sitetest.Submission())
	s.rule("cap", limited(3, overall), abi.InputCounts)
	s.reserve(reservation(1, time.Hour, "n1"))
	s.pass()
	s.defers("3 cap: too many behind a claim")
}
