package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func randomLevels(random *rand.Rand) (*Rules, []Level) {
	modes := []string{"", core.PreemptOff, core.PreemptCancel, core.PreemptSuspend, core.PreemptRequeue, core.PreemptRequeue}
	var spec core.ClusterSpec
	names := []string{"a", "b", "c", "d", "e"}[:1+random.IntN(5)]
	some := func(oneIn int) []string {
		return slices.DeleteFunc(slices.Clone(names), func(string) bool { return random.IntN(oneIn) > 0 })
	}
	for _, name := range names {
		preempts := slices.DeleteFunc(some(4), func(other string) bool { return other == name })
		spec.QOS = append(spec.QOS, core.QOS{Name: name, Preempts: preempts, Preempt: modes[random.IntN(len(modes))]})
	}
	for i := range 1 + random.IntN(5) {
		p := core.Partition{Name: fmt.Sprint("p", i), Default: i == 0, Tier: random.Uint32N(4), Preempt: modes[random.IntN(len(modes))]}
		p.Jobs.YieldToTiers, p.Allow.QOS, p.Deny.QOS = new(random.IntN(5) > 0), some(8), some(10)
		spec.Partitions = append(spec.Partitions, p)
	}
	spec.Normalize()
	rules := New(&spec)
	var levels []Level
	for _, p := range spec.Partitions {
		for _, qos := range append(names, "") {
			if partition := rules.partitions[p.Name]; rules.keptOut(partition, Key{QOS: qos}) == (Verdict{}) {
				levels = append(levels, rules.levelOf(partition, qos))
			}
		}
	}
	return rules, levels
}

// closure returns for each two levels whether a chain of steps leads from the first to the second.
func closure(levels []Level, step func(pending, running Level) bool) map[[2]Level]bool {
	leads := map[[2]Level]bool{}
	for _, from := range levels {
		for next := []Level{from}; len(next) > 0; next = next[1:] {
			for _, to := range levels {
				if pair := [2]Level{from, to}; !leads[pair] && step(next[0], to) {
					leads[pair], next = true, append(next, to)
				}
			}
		}
	}
	return leads
}

func TestPreemptionHasNoCyclesAndOmitsOnlyStepsOfOne(t *testing.T) {
	for seed := range uint64(1500) {
		rules, levels := randomLevels(rand.New(rand.NewPCG(seed, 0)))
		ordered := closure(levels, rules.Preempts)
		stated := closure(levels, func(pending, running Level) bool { return rules.MakesWay(running, pending) })
		for _, a := range levels {
			if ordered[[2]Level{a, a}] {
				t.Fatalf("seed %d: %+v is on a cycle", seed, a)
			}
			for _, b := range levels {
				if rules.Preempts(a, b) != rules.MakesWay(b, a) && (!stated[[2]Level{b, a}] || a.QOS == b.QOS || rules.Preempts(a, b)) {
					t.Fatalf("seed %d: %+v preempts %+v: %v", seed, a, b, rules.Preempts(a, b))
				}
			}
		}
	}
}
