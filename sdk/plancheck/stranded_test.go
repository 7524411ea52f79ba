package plancheck_test

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

func TestStrandedJobs(t *testing.T) {
	const wide, small, limited = 0, 1, 2
	p := synthetic.New().Nodes(2, 4, 100).Limit("cpus", 0).Run(synthetic.Job{ID: 9, CPUs: 4}, 0).Queue(
		synthetic.Job{ID: 1, Nodes: 2}, synthetic.Job{ID: 2}, synthetic.Job{ID: 3, Takes: map[string]uint64{"cpus": 1}},
	).Picture()
	for name, test := range map[string]struct {
		policy sdk.Schedule
		want   []uint32
	}{
		"empty plan":            {func(*sdk.Cycle) {}, []uint32{small}},
		"false reason":          {func(c *sdk.Cycle) { c.Skip(small, abi.BecauseResources) }, []uint32{small}},
		"empty reason":          {func(c *sdk.Cycle) { c.Defer(small, "") }, []uint32{small}},
		"behind a deferred job": {func(c *sdk.Cycle) { c.Defer(wide, "later") }, []uint32{small}},
		"behind a limited job":  {func(c *sdk.Cycle) { c.Skip(limited, abi.BecauseLimit) }, []uint32{small}},
		"behind a blocked job":  {func(c *sdk.Cycle) { c.Skip(wide, abi.BecauseResources) }, nil},
		"explained":             {func(c *sdk.Cycle) { c.Defer(small, "later") }, nil},
		"started":               {func(c *sdk.Cycle) { c.Start(small, 1) }, nil},
	} {
		if got := plancheck.Stranded(p, sdk.Run(test.policy, p)); !slices.Equal(got, test.want) {
			t.Errorf("%s: got rows %v, want %v", name, got, test.want)
		}
	}
}

func TestBackfillStrandsNoJob(t *testing.T) {
	for seed := range 100 {
		p := synthetic.Random(uint64(seed), 1+seed%12, 1+seed%17, float64(seed%3)/100)
		for _, mode := range []backfill.Mode{backfill.ModeEASY, backfill.ModeConservative, backfill.ModeStrict} {
			plan := sdk.Run(func(c *sdk.Cycle) { backfill.Schedule(c, backfill.Options{Mode: mode}) }, p)
			if got := plancheck.Stranded(p, plan); got != nil {
				t.Errorf("seed %d, mode %d: rows %v", seed, mode, got)
			}
		}
	}
}
