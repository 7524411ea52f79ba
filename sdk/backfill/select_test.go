package backfill_test

import (
	"iter"
	"reflect"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// The hooks take other paths through the scheduler than the defaults, so neutral ones check those paths.
func TestNeutralHooksChangeNoPlan(t *testing.T) {
	best := func(c *sdk.Cycle, job uint32, from *backfill.Candidates) backfill.Selection {
		return backfill.Selection{Nodes: from.Best(from.Nodes(), int(c.Jobs.Nodes[job]))}
	}
	inOrder := func(_ *sdk.Cycle, queue []uint32) iter.Seq[uint32] { return slices.Values(queue[:len(queue)/2]) }
	for seed := range uint64(27) {
		p := sdktest.Synthetic(seed, 70, 100, 0.6)
		for job := range p.Jobs.Nodes {
			p.Jobs.Nodes[job] *= uint32(1 + job%9)
		}
		plan := func(o backfill.Options) any {
			o.Mode, o.Placement = backfill.Mode(seed%3), backfill.Placement(seed/3%3)
			plan := sdk.Run(func(c *sdk.Cycle) { backfill.Schedule(c, o) }, p)
			for _, proposal := range plan.Proposals {
				slices.Sort(plan.NodesOf(proposal))
			}
			plan.Order = nil
			return plan
		}
		if !reflect.DeepEqual(plan(backfill.Options{}), plan(backfill.Options{Select: best, Order: inOrder})) {
			t.Errorf("seed %d: the plans differ", seed)
		}
		byNode := func(c *sdk.Cycle, n uint32) int64 { return (int64(n%3)-1)<<40 - int64(c.Free.CPUs[n]) }
		byJob := func(c *sdk.Cycle, _, n uint32) int64 { return byNode(c, n) }
		p.Nodes.Weight[seed] = 0
		if !reflect.DeepEqual(plan(backfill.Options{Score: byJob}), plan(backfill.Options{NodeScore: byNode})) {
			t.Errorf("seed %d: Score and NodeScore give different plans", seed)
		}
	}
}
