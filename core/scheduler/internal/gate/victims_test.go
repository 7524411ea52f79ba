package gate

import (
	"errors"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// preemptible has a partition high above main. On n1, job 1 is bob's, and jobs 2 and 3 are ann's. Bob's job 4 on n2 is in high.
func preemptible(t *testing.T, mode string) *site {
	s := newSite(t, 2)
	s.partitions(core.Partition{Name: "main", Preempt: mode}, core.Partition{Name: "high", Tier: 2})
	s.run("n1", by("bob"))
	s.run("n1")
	s.run("n1")
	s.run("n2", by("bob"), in("high"))
	s.rule("r", each(apart), abi.InputRunning)
	return s
}

func preempting(id core.JobID, node string, victims ...core.JobID) core.Preempt {
	return core.Preempt{Start: startOn(id, node), Victims: victims}
}

func TestJobPreemptsOnlyTheVictimsThatExcludeItOrTakeItsRoom(t *testing.T) {
	exclusive := func(spec *core.JobSpec) { spec.Exclusive = true }
	for want, size := range map[string]edit{"5-1": cpus(2), "5-1,2": cpus(3), "5-1,2,3": exclusive} {
		s := preemptible(t, core.PreemptCancel)
		s.submit(in("high"), size)
		s.offers("5/high@n1")
		equal(t, "asks for whole nodes", s.window.Jobs[0].Whole, true)
		s.claims()
		equal(t, "the plan", s.review(core.Plan{Preempts: []core.Preempt{preempting(5, "n1", 1, 2, 3)}}), want)
		equal(t, "unfinished", s.stage.Unfinished, false)
	}
}

func TestVictimsAreOfferedOnlyIfTheirEndIsNeededAndHelps(t *testing.T) {
	for name, test := range map[string]struct {
		mode   string
		submit func(*site)
		want   string
	}{
		"one element at a time":   {mode: core.PreemptCancel, submit: func(s *site) { s.submit(in("high"), array("1-3")) }, want: "5/high@n1"},
		"the same tier":           {mode: core.PreemptCancel, submit: func(s *site) { s.submit() }},
		"a suspended job remains": {mode: core.PreemptSuspend, submit: func(s *site) { s.submit(in("high")) }},
		"too few nodes":           {mode: core.PreemptCancel, submit: func(s *site) { s.submit(in("high"), wide(2)) }},
		"it has room elsewhere": {mode: core.PreemptCancel, want: "5/high@n3", submit: func(s *site) {
			s.register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
			s.submit(in("high"))
		}},
	} {
		s := preemptible(t, test.mode)
		test.submit(s)
		equal(t, name, s.pass(), test.want)
	}
}

func TestJobThatMayPreemptOnItsOwnNodesIsOfferedNoOthers(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.register("n3", core.Resources{CPUs: 4, MemoryMiB: 400})
	s.run("n3", cpus(4))
	s.submit(in("high"))
	s.offers("6/high@n3")
	equal(t, "asks for whole nodes", s.window.Jobs[0].Whole, false)
}

func TestPreemptionThatLeavesTheExclusionIsRefusedAndNotOfferedAgain(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.submit(in("high"))
	s.pass()
	equal(t, "the plan", s.review(core.Plan{Preempts: []core.Preempt{preempting(5, "n1", 2, 3)}}), "")
	equal(t, "unfinished", s.stage.Unfinished, true)
	s.offers("")
	s.defers("5 r: another user")
}

func TestJobNeedsNoFurtherVictimOnceThoseThatExcludeItAreExiting(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.submit(in("high"))
	s.cancel(1)
	s.pass()
	equal(t, "the plan", s.review(core.Plan{Preempts: []core.Preempt{preempting(5, "n1", 2, 3)}}), "")
	equal(t, "unfinished", s.stage.Unfinished, false)
}

func TestReviewEndsAfterTheFirstJobThatWasOfferedItsVictims(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.submit(by("bob"))
	s.submitMany(2, in("high"))
	s.pass()
	plan := core.Plan{Starts: []core.Start{startOn(5, "n2")}, Preempts: []core.Preempt{preempting(6, "n1", 1, 2, 3), preempting(7, "n1", 1)}}
	equal(t, "the plan", s.review(plan), "5 6-1")
	equal(t, "unfinished", s.stage.Unfinished, true)
}

func TestNoVictimIsSparedOnANodeThatThePlanAlsoUses(t *testing.T) {
	s := preemptible(t, core.PreemptCancel)
	s.submit()
	s.submit(in("high"))
	s.pass()
	plan := core.Plan{Starts: []core.Start{startOn(5, "n1")}, Preempts: []core.Preempt{preempting(6, "n1", 1, 2, 3)}}
	equal(t, "the plan", s.review(plan), "5 6-1,2,3")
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
		s.submit(in("high"))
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
		equal(t, name, s.review(core.Plan{Preempts: []core.Preempt{preempting(5, "n1", 1, 2, 3)}}), test.want)
	}
}
