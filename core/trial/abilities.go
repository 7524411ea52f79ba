package trial

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// warnOfOmissions says what a policy does not do.
func (t *trial) warnOfOmissions(ctx context.Context) {
	warn := func(text string) { t.warnOnce("abilities", text) }
	for _, kind := range [][2]string{
		{abi.InputComponents, "it does not schedule heterogeneous jobs: the fallback starts them, on nodes that this policy accepts"},
		{abi.InputShares, "it starts no job on unequal shares of its nodes, so some jobs wait although there is room"},
		{abi.InputAlternatives, "it sees a job with a partition list in only one partition"},
	} {
		if !slices.Contains(t.report.Manifest.Inputs, kind[0]) {
			warn(kind[1] + "; declare the input " + kind[0])
		}
	}
	// A policy that defers the job, or fails, shows nothing.
	lacks := func(picture *abi.Picture, has func(*abi.Plan, abi.Proposal) bool) bool {
		plan, err := t.plan(ctx, picture)
		return err == nil && !slices.ContainsFunc(plan.Proposals, func(p abi.Proposal) bool { return p.Reason == abi.BecausePolicy || has(plan, p) })
	}
	busy := func() *abi.Picture {
		job := synthetic.Job{ID: 1, CPUs: 8, Limit: time.Hour}
		return synthetic.New().Nodes(1, 8, 1000).Run(job, 0).Queue(synthetic.Job{ID: 2, CPUs: 8, Limit: time.Minute}).Picture()
	}
	if lacks(busy(), func(_ *abi.Plan, p abi.Proposal) bool { return p.Kind == abi.Reserve }) {
		warn("it makes no backfill reservation: a large job can wait for ever behind small ones, and no start is forecast")
	}
	tiers := busy()
	tiers.Levels = abi.LevelColumns{Tier: []uint32{0, 1}, Preempt: []uint8{abi.PreemptRequeue, abi.PreemptNever}, Over: []uint64{0, 1}}
	tiers.Jobs.Level, tiers.Running.Level = []uint32{1}, []uint32{0}
	if lacks(tiers, func(_ *abi.Plan, p abi.Proposal) bool { return p.Kind == abi.Preempt }) {
		warn("it does not preempt: a job of a higher tier or QOS waits for the jobs that it may preempt")
	}
	preferring := synthetic.New().Nodes(3, 8, 1000).Queue(synthetic.Job{ID: 1, Limit: time.Minute}).Picture()
	preferring.Jobs.Preference, preferring.Preferences.Rank = []uint32{1}, []uint32{1, 0, 1}
	if lacks(preferring, func(plan *abi.Plan, p abi.Proposal) bool { return slices.Contains(plan.NodesOf(p), 1) }) {
		warn("it ignores the nodes that a rule prefers")
	}
	if plan, err := t.plan(ctx, busy()); err == nil && !plan.Ordered {
		warn("it does not report its order: users cannot see which job is next, and an operator's priority may have no effect")
	}
}
