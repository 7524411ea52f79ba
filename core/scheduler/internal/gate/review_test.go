package gate

import (
	"errors"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestReviewEndsAPlanAtTheFirstStartThatAnyRuleRefuses(t *testing.T) {
	s := newSite(t, 2)
	running := s.Run("n2", sitetest.By("bob"))
	s.SubmitMany(4)
	s.rule("wide", limited(4, overall), abi.InputCounts)
	s.rule("narrow", limited(2, perUser), abi.InputCounts)
	s.rule("open", limited(9, overall), abi.InputCounts)
	s.rule("shadow", limited(0, overall), abi.InputCounts).Shadow = func(core.ShadowFinding) {}
	s.rule("plain", func(r *abi.GateRequest, _ *abi.GateAnswer) error {
		sitetest.Equal(t, "a rule that counts nothing reviews", r.Starting, false)
		return nil
	})
	s.pass()
	sitetest.Equal(t, "a plan within the limits", s.review(planOf(sitetest.StartOn(2, "n1"), sitetest.StartOn(3, "n1"))), "2 3")
	sitetest.Equal(t, "unfinished", s.stage.Unfinished, false)

	plan := planOf(sitetest.StartOn(2, "n1"))
	for id := range core.JobID(3) {
		plan.Preempts = append(plan.Preempts, core.Preempt{Start: sitetest.StartOn(id+3, "n2"), Victims: []core.JobID{running}})
	}
	sitetest.Equal(t, "a longer plan", s.review(plan), "2 3-1")
	sitetest.Equal(t, "unfinished", s.stage.Unfinished, true)
	sitetest.Equal(t, "the next cycle", s.queue.Due, epoch.Add(refillInterval))
	s.pass()
	s.defers("4 narrow: too many")
	sitetest.Equal(t, "unfinished after the next pass", s.stage.Unfinished, false)
}

// reviewing returns a site with so many pending jobs, whose rule passes them all and answers each review alike.
func reviewing(t *testing.T, jobs int, answer abi.GateAnswer, fault error) (*site, core.Plan) {
	s := newSite(t, 8)
	s.SubmitMany(jobs)
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		if r.Starting {
			*a = answer
			return fault
		}
		return limited(99, overall)(r, a)
	}, abi.InputCounts)
	var plan core.Plan
	for id := range core.JobID(jobs) {
		plan.Starts = append(plan.Starts, sitetest.StartOn(id+1, "n1"))
	}
	s.pass()
	return s, plan
}

func TestRefusalHoldsUntilTheCountsChangeOrItIsOld(t *testing.T) {
	for name, change := range map[string]func(*site){
		"a start": func(s *site) { s.Start(1, "n1") },
		"time":    func(s *site) { s.Now = epoch.Add(verdictLife) },
	} {
		s, plan := reviewing(t, 2, abi.GateAnswer{Review: &abi.StartReview{Allowed: 1, Reason: "no"}}, nil)
		s.review(plan)
		s.Now = epoch.Add(verdictLife - 1)
		s.pass()
		s.defers("2 a: no")
		sitetest.Equal(t, "the next cycle", s.queue.Next, epoch.Add(verdictLife))
		change(s)
		s.pass()
		sitetest.Equal(t, name, s.deferred(), nil)
	}
}

func TestFailedReviewFollowsOnFailure(t *testing.T) {
	errs := abi.GateAnswer{
		Review: &abi.StartReview{Allowed: 2, Reason: "no"},
		Errors: []abi.JobError{{Index: 1, Function: abi.FunctionDefer, Reason: "nil"}, {Index: 2, Function: abi.FunctionDefer, Reason: "later"}},
	}
	for name, test := range map[string]struct {
		answer       abi.GateAnswer
		fault        error
		deny         bool
		want         string
		isUnfinished bool
		deferred     []string
	}{
		"a trap, allow":   {fault: errors.New("trap"), want: "1 2 3"},
		"a trap, deny":    {fault: errors.New("trap"), deny: true, want: "1"},
		"an error, allow": {answer: errs, want: "1 2", isUnfinished: true, deferred: []string{"3 a: no"}},
		"an error, deny":  {answer: errs, deny: true, want: "1", isUnfinished: true, deferred: []string{"2 a: defer fails for this job: nil"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, plan := reviewing(t, 3, test.answer, test.fault)
			s.gates[0].Deny = test.deny
			s.rule("open", limited(9, overall), abi.InputCounts)
			sitetest.Equal(t, "the plan", s.review(plan), test.want)
			sitetest.Equal(t, "unfinished", s.stage.Unfinished, test.isUnfinished)
			s.pass()
			s.defers(test.deferred...)
		})
	}
}

func TestLoweredScoreEndsAPlanAfterItsFirstEighth(t *testing.T) {
	for want, lowered := range map[string][]uint32{"1 2": {1, 2, 3}, "1 2 3": {1, 3}, "1 2 3 4": {4, 9}} {
		s, plan := reviewing(t, 16, abi.GateAnswer{Review: &abi.StartReview{Allowed: 4, Reason: "no", Lowered: lowered}}, nil)
		sitetest.Equal(t, "the plan", s.review(plan), want)
		s.pass()
		sitetest.Equal(t, "refusals", len(s.deferred()) == 1, want == "1 2 3 4")
	}
}

func TestReviewLeavesOutTheJobsThatMakeTheRuleTrap(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(4)
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		return errors.Join(trapping(0, 1)(r, a), limited(2, overall)(r, a))
	}, abi.InputCounts)
	s.pass()
	sitetest.Equal(t, "the plan", s.review(planOf(sitetest.StartOn(1, "n1"), sitetest.StartOn(2, "n1"), sitetest.StartOn(3, "n1"), sitetest.StartOn(4, "n1"))), "1 2 3")
}

func TestFailedReviewKeepsAHeterogeneousJobWhole(t *testing.T) {
	s, _ := reviewing(t, 1, abi.GateAnswer{}, errors.New("trap"))
	s.gates[0].Deny = true
	s.SubmitHet(sitetest.Submission(), sitetest.Submission())
	s.SubmitHet(sitetest.Submission(), sitetest.Submission())
	s.pass()
	sitetest.Equal(t, "the plan", s.review(planOf(sitetest.StartOn(2, "n1"), sitetest.StartOn(3, "n2"), sitetest.StartOn(4, "n3"), sitetest.StartOn(5, "n4"))), "2 3")
}

func TestRefusalIsForThePartitionOfTheStart(t *testing.T) {
	s := threePartitions(t)
	s.seesAlternatives = true
	s.Submit(sitetest.In("a,b"))
	s.rule("r", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		if r.Starting {
			a.Review = &abi.StartReview{Reason: "not in " + r.Jobs[0].Partition}
		}
		return nil
	}, abi.InputCounts)
	s.pass()
	sitetest.Equal(t, "the plan", s.review(planOf(core.Start{Job: 1, Nodes: []string{"n3"}, Partition: "b"})), "")
	s.offers("1/a@n1,n2")
}

func TestReviewThatAllowsAllStartsLeavesThePlan(t *testing.T) {
	s, plan := reviewing(t, 2, abi.GateAnswer{Review: &abi.StartReview{Allowed: 2}}, nil)
	sitetest.Equal(t, "the plan", s.review(plan), "1 2")
	sitetest.Equal(t, "unfinished", s.stage.Unfinished, false)
}

func TestRefusedStartHasTheRulesReasonAndNotItsError(t *testing.T) {
	s, plan := reviewing(t, 2, abi.GateAnswer{
		Review: &abi.StartReview{Allowed: 1, Reason: "no"},
		Errors: []abi.JobError{{Index: 1, Function: abi.FunctionDefer, Reason: "nil"}},
	}, nil)
	s.gates[0].Deny = true
	s.review(plan)
	s.pass()
	s.defers("2 a: no")
}

func TestNoFurtherPassFollowsAReviewInWhichAnyRuleHasFailed(t *testing.T) {
	s, plan := reviewing(t, 2, abi.GateAnswer{}, errors.New("trap"))
	s.gates[0].Deny = true
	s.rule("closed", limited(0, overall), abi.InputCounts)
	sitetest.Equal(t, "the plan", s.review(plan), "")
	sitetest.Equal(t, "unfinished", s.stage.Unfinished, false)
}
