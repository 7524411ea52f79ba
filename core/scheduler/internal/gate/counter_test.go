package gate

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// count updates the counts, and returns those of the first rule.
func (s *site) count(wantAsked string) (sums map[string]float64, version uint64) {
	s.t.Helper()
	s.requests = nil
	counts := s.cycle().Counts
	equal(s.t, "counted", s.asked(), wantAsked)
	return counts.of(&s.gates[0]), counts.versionFor(s.gates[0])
}

func TestRunningJobIsCountedOnceAndAllAgainAfterAWhile(t *testing.T) {
	s := newSite(t, 2)
	s.rule("quota", limited(9, perUser), abi.InputCounts)
	s.rule("plain", deferring())
	again := s.run("n1", cpus(2), func(spec *core.JobSpec) { spec.Requeue = true })
	_, first := s.count("[1]")
	s.now = epoch.Add(verdictLife - 1)
	other := s.run("n1", by("bob"))
	s.run("n2", cpus(3))
	sums, second := s.count("[2 3]")
	equal(t, "sums", sums, map[string]float64{"ann": 5, "bob": 1})
	s.count("")

	s.requeue(again)
	s.start(again, "n1")
	s.count("[1]")
	s.count("")
	s.now = epoch.Add(verdictLife)
	_, third := s.count("[1 2 3]")
	equal(t, "versions differ", []bool{first != second, second != third}, []bool{true, false})

	s.finish(other)
	sums, _ = s.count("")
	equal(t, "sums after an end", sums, map[string]float64{"ann": 5})
	s.gates[0].Edition[1]++
	s.count("[1 3]")
	equal(t, "the version for a rule that counts nothing", s.cycle().Counts.versionFor(s.gates[1]), 0)
	s.gates = s.gates[1:]
	equal(t, "has no counts", s.cycle().Counts == nil, true)
}

func TestAmountsStandWhileTheRuleFailsAndEndWithItsAnswer(t *testing.T) {
	s := newSite(t, 1)
	var fault error
	amounts := []abi.JobAmount{{Key: "a", Amount: 1}, {Key: "b", Amount: 2}}
	s.rule("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Counted = amounts
		return fault
	}, abi.InputCounts)
	s.run("n1")
	s.count("[1]")
	fault, s.now = errors.New("trap"), s.now.Add(verdictLife)
	sums, _ := s.count("[1][]")
	equal(t, "while it fails", sums, map[string]float64{"a": 1, "b": 2})
	fault, amounts, s.now = nil, nil, s.now.Add(verdictLife)
	sums, _ = s.count("[1]")
	equal(t, "afterwards", sums, map[string]float64{})
	s.count("")
}

func TestSlowCountTakesATenthOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.rule("a", func(*abi.GateRequest, *abi.GateAnswer) error {
			time.Sleep(time.Second)
			return nil
		}, abi.InputCounts)
		s.run("n1")
		s.count("[1]")
		s.now = epoch.Add(10*time.Second - 1)
		s.count("")
		s.now = epoch.Add(10 * time.Second)
		s.count("[1]")
	})
}

func TestSumsAreFinite(t *testing.T) {
	sums := finiteSums([]abi.JobAmount{{Key: "high", Amount: math.Inf(1)}, {Key: "low", Amount: math.Inf(-1)}, {Key: "none", Amount: math.NaN()}})
	equal(t, "sums", sums, map[string]float64{"high": math.MaxFloat64, "low": -math.MaxFloat64, "none": 0})
}

func TestCostsRankThePreemptibleJobsByTheLastActiveRule(t *testing.T) {
	s := newSite(t, 2)
	s.partitions(core.Partition{Name: "main", Preempt: core.PreemptCancel}, core.Partition{Name: "high", Tier: 2})
	for range 4 {
		s.run("n1")
	}
	s.run("n2", in("high"))
	s.cancel(s.run("n2"))
	s.pass()
	costs := func(answer abi.GateAnswer, fault error) map[core.JobID]uint32 {
		s.gates, s.requests = nil, nil
		s.rule("earlier", deferring(), abi.InputCosts)
		s.rule("last", func(r *abi.GateRequest, a *abi.GateAnswer) error {
			equal(t, "is asked for costs", r.Costing, true)
			*a = answer
			return fault
		}, abi.InputCosts)
		s.rule("shadow", deferring(), abi.InputCosts).Shadow = func(core.ShadowFinding) {}
		s.rule("plain", deferring())
		return Costs(t.Context(), s.cycle(), &s.queue)
	}
	equal(t, "no rule", Costs(t.Context(), s.cycle(), &s.queue), nil)
	answer := abi.GateAnswer{Costs: []float64{5, -1, 5, 9}, Errors: []abi.JobError{{Index: 3}}}
	equal(t, "ranks", costs(answer, nil), map[core.JobID]uint32{1: 3, 2: 1, 3: 3, 4: 2})
	equal(t, "asked", s.asked(), "[1 2 3 4]")
	equal(t, "too few costs", costs(abi.GateAnswer{Costs: []float64{1}}, nil), nil)
	equal(t, "a trap", costs(answer, errors.New("trap")), nil)
}
