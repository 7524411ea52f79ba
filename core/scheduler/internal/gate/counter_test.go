package gate

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

// count updates the counts, and returns those of the first rule.
func (s *site) count(wantAsked string) (sums map[string]float64, version uint64) {
	s.T.Helper()
	s.requests = nil
	counts := s.cycle().Counts
	sitetest.Equal(s.T, "counted", s.asked(), wantAsked)
	return counts.of(&s.gates[0]), counts.versionFor(s.gates[0])
}

func TestRunningJobIsCountedOnceAndAllAgainAfterAWhile(t *testing.T) {
	s := newSite(t, 2)
	s.rule("quota", limited(9, perUser), abi.InputCounts)
	s.rule("plain", deferring())
	again := s.Run("n1", sitetest.CPUs(2), func(spec *core.JobSpec) { spec.Requeue = true })
	_, first := s.count("[1]")
	s.Now = epoch.Add(verdictLife - 1)
	other := s.Run("n1", sitetest.By("bob"))
	s.Run("n2", sitetest.CPUs(3))
	sums, second := s.count("[2 3]")
	sitetest.Equal(t, "sums", sums, map[string]float64{"ann": 5, "bob": 1})
	s.count("")

	s.Requeue(again)
	s.Start(again, "n1")
	s.count("[1]")
	s.count("")
	s.Now = epoch.Add(verdictLife)
	_, third := s.count("[1 2 3]")
	sitetest.Equal(t, "versions differ", []bool{first != second, second != third}, []bool{true, false})

	s.Finish(other)
	sums, _ = s.count("")
	sitetest.Equal(t, "sums after an end", sums, map[string]float64{"ann": 5})
	s.gates[0].Edition[1]++
	s.count("[1 3]")
	sitetest.Equal(t, "the version for a rule that counts nothing", s.cycle().Counts.versionFor(s.gates[1]), 0)
	s.gates = s.gates[1:]
	sitetest.Equal(t, "has no counts", s.cycle().Counts == nil, true)
}

func TestAmountsStandWhileTheRuleFailsAndEndWithItsAnswer(t *testing.T) {
	s := newSite(t, 1)
	var fault error
	amounts := []abi.JobAmount{{Key: "a", Amount: 1}, {Key: "b", Amount: 2}}
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Counted = amounts
		return fault
	}, abi.InputCounts)
	s.Run("n1")
	s.count("[1]")
	fault, s.Now = errors.New("trap"), s.Now.Add(verdictLife)
	sums, _ := s.count("[1][]")
	sitetest.Equal(t, "while it fails", sums, map[string]float64{"a": 1, "b": 2})
	fault, amounts, s.Now = nil, nil, s.Now.Add(verdictLife)
	sums, _ = s.count("[1]")
	sitetest.Equal(t, "afterwards", sums, map[string]float64{})
	s.count("")
}

func TestSlowCountTakesATenthOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.rule("a", func(*abi.GateRequest, *abi.GateAnswer) error {
			time.Sleep(time.Second)
			return nil
		}, abi.InputCounts)
		s.Run("n1")
		s.count("[1]")
		s.Now = epoch.Add(10*time.Second - 1)
		s.count("")
		s.Now = epoch.Add(10 * time.Second)
		s.count("[1]")
	})
}

func TestSumsAreFinite(t *testing.T) {
	sums := finiteSums([]abi.JobAmount{{Key: "high", Amount: math.Inf(1)}, {Key: "low", Amount: math.Inf(-1)}, {Key: "none", Amount: math.NaN()}})
	sitetest.Equal(t, "sums", sums, map[string]float64{"high": math.MaxFloat64, "low": -math.MaxFloat64, "none": 0})
}

func TestCostsRankThePreemptibleJobsByTheLastActiveRule(t *testing.T) {
	s := newSite(t, 2)
	s.Partitions(core.Partition{Name: "main", Preempt: core.PreemptCancel}, core.Partition{Name: "high", Tier: 2})
	for range 4 {
		s.Run("n1")
	}
	s.Run("n2", sitetest.In("high"))
	s.Cancel(s.Run("n2"))
	s.pass()
	costs := func(answer abi.GateAnswer, fault error) map[core.JobID]uint32 {
		s.gates, s.requests = nil, nil
		s.rule("earlier", deferring(), abi.InputCosts)
		s.rule("last", func(r *abi.GateRequest, a *abi.GateAnswer) error {
			sitetest.Equal(t, "is asked for costs", r.Costing, true)
			*a = answer
			return fault
		}, abi.InputCosts)
		s.rule("shadow", deferring(), abi.InputCosts).Shadow = func(core.ShadowFinding) {}
		s.rule("plain", deferring())
		return Costs(t.Context(), s.cycle(), &s.queue)
	}
	sitetest.Equal(t, "no rule", Costs(t.Context(), s.cycle(), &s.queue), nil)
	answer := abi.GateAnswer{Costs: []float64{5, -1, 5, 9}, Errors: []abi.JobError{{Index: 3}}}
	sitetest.Equal(t, "ranks", costs(answer, nil), map[core.JobID]uint32{1: 3, 2: 1, 3: 3, 4: 2})
	sitetest.Equal(t, "asked", s.asked(), "[1 2 3 4]")
	sitetest.Equal(t, "too few costs", costs(abi.GateAnswer{Costs: []float64{1}}, nil), nil)
	sitetest.Equal(t, "a trap", costs(answer, errors.New("trap")), nil)
}

func TestRuleCountsWithItsInputsAndOnlyOnceInEachEdition(t *testing.T) {
	s := newSite(t, 1)
	s.Run("n1")
	s.rule("quota", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		r.Data.Set("seen", []byte("1"))
		return limited(9, perUser)(r, a)
	}, abi.InputCounts, abi.InputState).Edition = [2]uint64{3, 4}
	s.count("[1]")
	s.count("")
}

func TestRunningJobThatMakesARuleTrapIsTriedAgain(t *testing.T) {
	for _, input := range []string{abi.InputCounts, abi.InputCosts} {
		s := preemptible(t, core.PreemptCancel)
		s.pass()
		trap := trapping(0, 2)
		s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
			a.Costs = make([]float64, len(r.Jobs))
			return trap(r, a)
		}, input).Edition = [2]uint64{3, 4}
		ask := func() {
			s.queue.Update(s.scope())
			Costs(t.Context(), s.cycle(), &s.queue)
			s.failures.Prune(Cycle{Gates: s.gates, View: s.View()}, s.Now)
		}
		ask()
		s.troubles(Trouble{Rule: "a", Jobs: 1, Job: 2, Reason: "trap"})
		trap = trapping(0)
		ask()
		s.troubles(Trouble{Rule: "a", Jobs: 1, Job: 2, Reason: "trap"})
		s.Now = epoch.Add(firstRetry)
		ask()
		s.troubles()
	}
}
