package gate

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestStrictestDeferralOfAJobHolds(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(3, sitetest.Array("1-9"))
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.DeferAfter(1, 3, "three")
		a.DeferAfter(1, 2, "two")
		a.DeferAfter(1, 5, "five")
		a.Defer(2, "first")
		a.Defer(2, "second")
		a.DeferAfter(3, 20, "more than it has")
		a.Defer(99, "unknown")
		a.Exclude([]string{"n1"}, "unknown", 99)
		a.Preferred = []abi.Preference{{Jobs: []uint64{99}, Scores: []float64{1}}}
		return nil
	})
	s.offers("1x2@n1 3x9@n1")
	s.defers("2 a: first")
	sitetest.Equal(t, "the partition", s.stage.Deferred[0].Partition, core.DefaultPartition)
	sitetest.Equal(t, "the nodes", s.stage.Deferred[0].Nodes, 1)
}

func TestDeferralEndsAtItsTime(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(2)
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.DeferUntil(1, epoch.Add(time.Second).UnixMilli(), "soon")
		a.DeferUntil(2, epoch.UnixMilli(), "already")
		return nil
	})
	s.offers("")
	s.defers("1 a: soon until 1s", "2 a: already")
	sitetest.Equal(t, "the next cycle", s.queue.Due, epoch.Add(time.Second))
	s.Now = epoch.Add(time.Second - 1)
	s.pass()
	sitetest.Equal(t, "asked before that", s.asked(), "")
	s.Now = epoch.Add(time.Second)
	s.pass()
	sitetest.Equal(t, "asked then", s.asked(), "[1]")
}

func TestVerdictIsForOneRequestAndAttempt(t *testing.T) {
	s := newSite(t, 1)
	again, elements := s.Submit(func(spec *core.JobSpec) { spec.Requeue = true }), s.Submit(sitetest.Array("1-3"))
	s.rule("a", deferring())
	s.pass()
	s.Start(again, "n1")
	s.Requeue(again)
	s.pass()
	sitetest.Equal(t, "after a requeue", s.asked(), "[1]")
	job := s.requests[0].Jobs[0]
	sitetest.Equal(t, "its past", []any{job.Attempt, job.EarlierNodes}, []any{uint32(2), []string{"n1"}})

	s.Apply(core.ApplyPlan{Plan: planOf(sitetest.StartOn(elements, "n1"))})
	s.pass()
	sitetest.Equal(t, "after an element has started", s.asked(), "[2]")
	s.Register("n2", core.Resources{CPUs: 4})
	s.pass()
	sitetest.Equal(t, "after a node has joined", s.asked(), "[1 2]")
}

func TestRuleThatSeesAllJobsIsAskedAgainWhenOneLeaves(t *testing.T) {
	for _, input := range []string{abi.InputRunning, abi.InputState} {
		s := newSite(t, 1)
		s.SubmitMany(3)
		s.rule("a", deferring(), input)
		s.pass()
		s.Cancel(2)
		s.pass()
		sitetest.Equal(t, input, s.asked(), "[1 3]")
		s.pass()
		sitetest.Equal(t, input+", without a change", s.asked(), "")
	}
}

func TestVerdictsFollowOnlyTheRunningJobsThatTheRuleSees(t *testing.T) {
	for input, want := range map[string]string{abi.InputFree: "[2]", abi.InputCounts: "[2]", abi.InputRunning: "[2]", abi.InputNodes: ""} {
		s := newSite(t, 1)
		running := s.Run("n1")
		s.Submit()
		s.rule("a", limited(9, overall), input)
		s.pass()
		s.Finish(running)
		s.pass()
		sitetest.Equal(t, input, s.asked(), want)
	}
}

func TestExclusionsOfSeveralRulesAddUp(t *testing.T) {
	s := newSite(t, 4)
	s.Submit()
	s.Submit(sitetest.Wide(3))
	s.Submit(func(spec *core.JobSpec) { spec.Terms = &core.Terms{NodeList: "n4"} })
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Excluded = []abi.Exclusion{
			{Jobs: []uint64{1, 2}, Nodes: []string{"n1"}, Reason: "hot"}, {Jobs: []uint64{3}, Nodes: []string{"n3"}, Reason: "hot"},
		}
		return nil
	})
	s.rule("b", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		a.Exclude([]string{"n1", "n2"}, "cold", job.ID)
	}))
	s.rule("c", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		a.Exclude([]string{"n4"}, "only a shadow", job.ID)
	})).Shadow = func(core.ShadowFinding) {}
	s.offers("1@n3,n4 3@n4")
	s.defers("2 b: cold")
	sitetest.Equal(t, "reasons", s.stage.Excluded(1, core.DefaultPartition), map[string]string{"n1": "b: cold", "n2": "b: cold"})
	sitetest.Equal(t, "in another partition", s.stage.Excluded(1, "other"), map[string]string{})
	sitetest.Equal(t, "the next cycle", s.queue.Next, epoch.Add(verdictLife))
}

func TestJobTakesMoreNodesIfItsLargeOnesAreExcluded(t *testing.T) {
	s := newSite(t, 2)
	s.Register("n3", core.Resources{CPUs: 8, MemoryMiB: 400})
	s.Register("n4", core.Resources{CPUs: 8, MemoryMiB: 400})
	s.Submit(func(spec *core.JobSpec) { spec.Tasks, spec.MaxNodes = 8, 2 })
	for _, node := range []string{"n3", "n4"} {
		s.rule(node, each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) { a.Exclude([]string{node}, "no", job.ID) }))
	}
	s.offers("1@n1,n2")
	sitetest.Equal(t, "nodes", s.window.Jobs[0].Nodes, 2)
}

func TestLastPreferenceOfAllNodesOrdersThem(t *testing.T) {
	s := newSite(t, 3)
	s.SubmitMany(3)
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Preferred = []abi.Preference{{Jobs: []uint64{1, 2}, Scores: []float64{1, 5, 1}}, {Jobs: []uint64{3}, Scores: []float64{1}}}
		return nil
	})
	s.rule("b", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Preferred = []abi.Preference{{Jobs: []uint64{2}, Scores: []float64{3, 2, 1}}}
		return nil
	})
	s.pass()
	var ranks []*[]uint32
	for _, job := range s.window.Jobs {
		ranks = append(ranks, job.Ranks)
	}
	sitetest.Equal(t, "ranks", ranks, []*[]uint32{{1, 0, 1}, {0, 1, 2}, nil})
	sitetest.Equal(t, "restricts", s.stage.Restricts, false)
}

func TestErrorOfAFunctionDefersItsJobOnlyUnderDeny(t *testing.T) {
	for deny, want := range map[bool][]string{false: nil, true: {"1 a: defer fails for this job: nil"}} {
		s := newSite(t, 1)
		s.Submit(sitetest.Array("1-3"))
		s.Submit()
		s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
			a.Deferred = []abi.Deferral{{Jobs: []uint64{1}, Reason: "two", Allow: 2, Until: epoch.Add(time.Hour).UnixMilli()}}
			a.Errors = []abi.JobError{{Function: abi.FunctionDefer, Reason: "nil"}, {Index: 1, Function: abi.FunctionPrefer, Reason: "nil"}}
			return nil
		}).Deny = deny
		s.pass()
		s.defers(want...)
	}
}

func TestLastVerdictStandsWhileTheRuleFails(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(2)
	var fault error
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Defer(1, "not now")
		a.Preferred = []abi.Preference{{Jobs: []uint64{2}, Scores: []float64{1}}}
		return fault
	}).Deny = true
	s.offers("2@n1")
	fault, s.Now = errors.New("trap"), epoch.Add(verdictLife)
	s.Submit()
	s.offers("2@n1")
	s.defers("1 a: not now", "3 a: the rule is unavailable, and its on_failure is deny")
	sitetest.Equal(t, "the preference", s.window.Jobs[0].Ranks, nil)

	s.gates[0].Edition[1]++
	s.gates[0].Deny = false
	s.offers("2@n1 3@n1")
	s.gates[0].Edition[0]++
	s.offers("1@n1 2@n1 3@n1")
}

func TestVerdictsOnJobsThatHaveLeftAreForgotten(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.rule("a", deferring())
	for range 200 {
		id := s.Submit()
		s.pass()
		sitetest.Equal(t, "asked about the oldest", id > 2 && s.requests[0].Jobs[0].ID == 1, false)
		s.Cancel(id)
	}
	for _, cache := range s.stage.caches {
		if len(cache.verdicts) > 70 {
			t.Errorf("%d verdicts are kept", len(cache.verdicts))
		}
	}
}

func TestShadowRuleReportsEachKindOfVerdict(t *testing.T) {
	s := newSite(t, 2)
	s.SubmitMany(4)
	s.Submit(sitetest.Array("1-2"))
	var fault error
	var findings []core.ShadowFinding
	s.rule("a", deferring()) // the active rule of that name has its own verdicts
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Errors = []abi.JobError{{Function: abi.FunctionDefer, Reason: "nil"}}
		a.Defer(2, "later")
		a.Exclude([]string{"n1"}, "hot", 3)
		a.Preferred = []abi.Preference{{Jobs: []uint64{4}, Scores: []float64{1, 2}}}
		a.DeferAfter(5, 2, "all that it has")
		return fault
	}).Shadow = func(f core.ShadowFinding) { findings = append(findings, f) }
	s.offers("1@n1,n2 2@n1,n2 3@n1,n2 4@n1,n2 5x2@n1,n2")
	sitetest.Equal(t, "findings", findings, []core.ShadowFinding{
		{Outcome: "fault", Subject: "job 1", Reason: "defer fails for this job: nil"},
		{Outcome: "defer", Subject: "job 2", Reason: "a: later"},
		{Outcome: "exclude", Subject: "job 3", Reason: "a: hot"},
		{Outcome: "prefer"},
		{Outcome: "pass"},
	})

	findings, fault, s.Now = nil, errors.New("trap"), epoch.Add(verdictLife)
	s.pass()
	sitetest.Equal(t, "after a trap", findings, []core.ShadowFinding{{Outcome: "fault", Subject: "job 1", Reason: "trap"}})
	sitetest.Equal(t, "troubles", s.failures.Troubles(s.View()), nil)
}

func TestOnlyRealQuestionsChangeARulesState(t *testing.T) {
	s := newSite(t, 1)
	s.Run("n1", sitetest.By("bob"))
	s.Submit()
	for _, name := range []string{"b", "a"} {
		s.rule(name, func(r *abi.GateRequest, a *abi.GateAnswer) error {
			r.Data.Set("running", []byte{byte(len(r.Running))})
			if name == "a" {
				return each(apart)(r, a)
			}
			return nil
		}, abi.InputState, abi.InputRunning)
	}
	s.pass()
	var written []any
	for _, change := range s.changes {
		written = append(written, change.Plugin, string(change.Entries[0].Value))
	}
	sitetest.Equal(t, "changes", written, []any{"a", "\x01", "b", "\x01"})
}

func TestSelectEndsWithItsContext(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.rule("a", deferring())
	s.pass()
	s.rule("b", func(*abi.GateRequest, *abi.GateAnswer) error {
		cancel()
		return context.Canceled
	})
	s.rule("c", deferring())
	s.requests = nil
	_, err := s.stage.Select(ctx, s.cycle(), &s.queue, &s.window, window.Options{Size: s.size})
	sitetest.Equal(t, "is cancelled", errors.Is(err, context.Canceled), true)
	sitetest.Equal(t, "troubles", s.failures.Troubles(s.View()), nil)
	sitetest.Equal(t, "asked", s.asked(), "[1][]")

	s.gates = slices.Delete(s.gates, 1, 3)
	s.pass()
	sitetest.Equal(t, "asked in the next pass", s.asked(), "[1]")
}

func TestShadowRuleReportsAVerdictThatChanges(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	var outcomes []string
	shadow := s.rule("a", each(func(job abi.GateJob, r *abi.GateRequest, a *abi.GateAnswer) {
		if r.Now > epoch.UnixMilli() {
			a.Defer(job.ID, "too late")
		}
	}))
	shadow.Shadow = func(f core.ShadowFinding) { outcomes = append(outcomes, f.Outcome) }
	for range 3 {
		s.pass()
		s.Now = s.Now.Add(verdictLife)
	}
	sitetest.Equal(t, "outcomes", outcomes, []string{"pass", "defer"})
}

func TestExclusionThatStandsFollowsItsNodeWhenAnotherJoins(t *testing.T) {
	s := newSite(t, 2)
	s.Submit()
	var fault error
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Exclude([]string{"n1", "n3"}, "hot", 1)
		return fault
	})
	s.offers("1@n2")
	fault = errors.New("trap")
	s.Register("n3", core.Resources{CPUs: 4})
	s.offers("1@n2")
}
