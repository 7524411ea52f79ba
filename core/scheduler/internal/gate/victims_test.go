package gate

import (
	"errors"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

// preemptible has a partition high above main. On n1, job 1 is bob's, and jobs 2 and 3 are ann's. Bob's job 4 on n2 is in high.
func preemptible(t *testing.T, mode string) *site {
	s := newSite(t, 2)
	s.Partitions(core.Partition{Name: "main", Preempt: mode}, core.Partition{Name: "high", Tier: 2})
	s.Run("n1", sitetest.By("bob"))
	s.Run("n1")
	s.Run("n1")
	s.Run("n2", sitetest.By("bob"), sitetest.In("high"))
	s.rule("r", each(apart), abi.InputRunning)
	return s
}

func preempting(id core.JobID, node string, victims ...core.JobID) core.Preempt {
	return core.Preempt{Start: sitetest.StartOn(id, node), Victims: victims}
}

func TestJobPreemptsOnlyTheVictimsThatExcludeItOrTakeItsRoom(t *testing.T) {
	exclusive := func(spec *core.JobSpec) { spec.Exclusive = true }
	for want, size := range map[string]sitetest.Edit{"5-1": sitetest.CPUs(2), "5-1,2": sitetest.CPUs(3), "5-1,2,3": exclusive} {
		s := preemptible(t, core.PreemptCancel)
		s.Submit(sitetest.In("high"), size)
		s.offers("5/high@n1")
		sitetest.Equal(t, "asks for whole nodes", s.window.Jobs[0].Whole, true)
		s.claims()
		sitetest.Equal(t, "the plan", s.review(core.Plan{Preempts: []core.Preempt{preempting(5, "n1", 1, 2, 3)}}), want)
		sitetest.Equal(t, "unfinished", s.stage.Unfinished, false)
	}
}

func TestVictimsAreOfferedOnlyIfTheirEndIsNeededAndHelps(t *testing.T) {
	for name, test := range map[string]struct {
		mode   string
		submit func(*site)
		want   string
	}{
		"one element at a time":   {mode: core.PreemptCancel, submit: func(s *site) { s.Submit(sitetest.In("high"), sitetest.Array("1-3")) }, want: "5/high@n1"},
		"the same tier":           {mode: core.PreemptCancel, submit: func(s *site) { s.Submit() }},
		"a suspended job remains": {mode: core.PreemptSuspend, submit: func(s *site) { s.Submit(sitetest.In("high")) }},
		"too few nodes":           {mode: core.PreemptCancel, submit: func(s *site) { s.Submit(sitetest.In("high"), sitetest.Wide(2)) }},
		"it has room elsewhere": {mode: core.PreemptCancel, want: "5/high@n3", submit: func(s *site) {
			s.Register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
			s.Submit(sitetest.In("high"))
		}},
	} {
		s := preemptible(t, test.mode)
		test.submit(s)
		sitetest.Equal(t, name, s.pass(), test.want)
	}
}

func TestJobThatMayPreemptOnItsOwnNodesIsOfferedNoOthers(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.Register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
	s.Run("n3", sitetest.CPUs(4))
	s.Submit(sitetest.In("high"))
	s.offers("6/high@n3")
	sitetest.Equal(t, "asks for whole nodes", s.window.Jobs[0].Whole, false)
}

func TestPreemptionThatLeavesTheExclusionIsRefusedAndNotOfferedAgain(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.Submit(sitetest.In("high"))
	s.pass()
	sitetest.Equal(t, "the plan", s.review(core.Plan{Preempts: []core.Preempt{preempting(5, "n1", 2, 3)}}), "")
	sitetest.Equal(t, "unfinished", s.stage.Unfinished, true)
	s.offers("")
	s.defers("5 r: another user")
}

func TestJobNeedsNoFurtherVictimOnceThoseThatExcludeItAreExiting(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.Submit(sitetest.In("high"))
	s.Cancel(1)
	s.pass()
	sitetest.Equal(t, "the plan", s.review(core.Plan{Preempts: []core.Preempt{preempting(5, "n1", 2, 3)}}), "")
	sitetest.Equal(t, "unfinished", s.stage.Unfinished, false)
}

func TestReviewEndsAfterTheFirstJobThatWasOfferedItsVictims(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.Submit(sitetest.By("bob"))
	s.SubmitMany(2, sitetest.In("high"))
	s.pass()
	plan := core.Plan{Starts: []core.Start{sitetest.StartOn(5, "n2")}, Preempts: []core.Preempt{preempting(6, "n1", 1, 2, 3), preempting(7, "n1", 1)}}
	sitetest.Equal(t, "the plan", s.review(plan), "5 6-1")
	sitetest.Equal(t, "unfinished", s.stage.Unfinished, true)
}

func TestNoVictimIsSparedOnANodeThatThePlanAlsoUses(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.Submit()
	s.Submit(sitetest.In("high"))
	s.pass()
	plan := core.Plan{Starts: []core.Start{sitetest.StartOn(5, "n1")}, Preempts: []core.Preempt{preempting(6, "n1", 1, 2, 3)}}
	sitetest.Equal(t, "the plan", s.review(plan), "5 6-1,2,3")
}

func TestRuleThatFailsForAPreemptionFollowsItsOnFailure(t *testing.T) {
	for name, test := range map[string]struct {
		function string // empty: the call traps
		deny     bool
		want     string
	}{
		"a trap, allow": {want: "5-1"},
		"a trap, deny":  {deny: true},
		"defer, deny":   {function: abi.FunctionDefer, deny: true},
		"prefer, deny":  {function: abi.FunctionPrefer, deny: true, want: "5-1"},
	} {
		s := preemptible(t, core.PreemptCancel)
		s.Submit(sitetest.In("high"))
		s.pass()
		s.rule("fails", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
			a.Errors = []abi.JobError{{Function: test.function}}
			a.DeferAfter(5, 1, "one may start")
			if test.function == "" {
				return errors.New("trap")
			}
			return nil
		}, abi.InputFree).Deny = test.deny
		s.rule("plain", deferring(5))
		s.rule("shadow", deferring(5), abi.InputRunning).Shadow = func(core.ShadowFinding) {}
		sitetest.Equal(t, name, s.review(core.Plan{Preempts: []core.Preempt{preempting(5, "n1", 1, 2, 3)}}), test.want)
	}
}

func TestHeterogeneousJobIsReviewedWholeWithItsOfferedComponent(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.Register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
	s.Run("n3", sitetest.CPUs(4))
	on := func(node string) core.Submission {
		return sitetest.Submission(sitetest.In("high"), func(spec *core.JobSpec) { spec.Terms = &core.Terms{NodeList: node} })
	}
	s.SubmitHet(on("n3"), on("n1"))
	s.offers("6/high@n3 7/high@n1")
	sitetest.Equal(t, "the plan", s.review(core.Plan{Preempts: []core.Preempt{preempting(6, "n3", 5), preempting(7, "n1", 1, 2, 3)}}), "6-5 7-1,2,3")
	sitetest.Equal(t, "with too few victims", s.review(core.Plan{Preempts: []core.Preempt{preempting(6, "n3", 5), preempting(7, "n1", 2)}}), "")
}

func TestCostOfAJobThatMakesTheRuleTrapIsZero(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.pass()
	s.rule("cost", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		for _, job := range r.Jobs {
			a.Costs = append(a.Costs, float64(job.ID))
		}
		return trapping(0, 2)(r, a)
	}, abi.InputCosts)
	sitetest.Equal(t, "ranks", Costs(t.Context(), s.cycle(), &s.queue), map[core.JobID]uint32{1: 2, 2: 1, 3: 3})
	s.troubles(Trouble{Rule: "cost", Jobs: 1, Job: 2, Reason: "trap"})
}

func TestStartsBeforeAnOfferedJobStandWhateverBecomesOfIt(t *testing.T) {
	for name, prepare := range map[string]func(*site){
		"its victims do not suffice": func(*site) {},
		"it needs none":              func(s *site) { s.Cancel(1) },
	} {
		s := preemptible(t, core.PreemptCancel)
		s.Submit(sitetest.By("bob"))
		s.Submit(sitetest.In("high"))
		prepare(s)
		s.pass()
		plan := planOf(sitetest.StartOn(5, "n2"))
		plan.Preempts = []core.Preempt{preempting(6, "n1", 2, 3)}
		sitetest.Equal(t, name, s.review(plan), "5")
	}
}

func TestVictimsAreOfferedIfPreemptionOnTheJobsOwnNodesLeavesNoRoom(t *testing.T) {
	for name, test := range map[string]struct {
		size sitetest.Edit
		want string
	}{
		"enough CPUs":  {size: sitetest.CPUs(3), want: "7/high@n3"},
		"too few CPUs": {size: sitetest.CPUs(4), want: "7/high@n1"},
		"a whole node": {size: func(spec *core.JobSpec) { spec.Exclusive = true }, want: "7/high@n1"},
	} {
		s := preemptible(t, core.PreemptCancel)
		s.Register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
		s.Run("n3", sitetest.CPUs(3))
		s.Run("n3", sitetest.In("high"))
		s.Submit(sitetest.In("high"), test.size)
		sitetest.Equal(t, name, s.pass(), test.want)
	}
}

func TestJobThatMayPreemptAllOnAWholeNodeIsOfferedNoOthers(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.Register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
	s.Run("n3")
	s.Submit(sitetest.In("high"), func(spec *core.JobSpec) { spec.Exclusive = true })
	s.offers("6/high@n3")
}

func TestPreemptionOfAnotherJobIsReviewedApartFromTheOfferedOne(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.Register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
	s.Run("n3", sitetest.CPUs(4))
	on := func(node string) sitetest.Edit {
		return func(spec *core.JobSpec) { spec.Terms = &core.Terms{NodeList: node} }
	}
	s.Submit(sitetest.In("high"), on("n3"))
	s.Submit(sitetest.In("high"), on("n1"))
	s.pass()
	plan := core.Plan{Preempts: []core.Preempt{preempting(6, "n3", 5), preempting(7, "n1", 1, 2, 3)}}
	sitetest.Equal(t, "the plan", s.review(plan), "6-5 7-1")
}
