package shim

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestEveryJobWithoutALimitHasAShare(t *testing.T) {
	uncounted := &core.Terms{UncountedMemory: true}
	for name, test := range map[string]struct {
		spec      core.JobSpec
		placement core.Placement
		want      int
	}{
		"a request":            {core.JobSpec{MemoryMiB: 100}, core.Placement{Resources: core.Resources{MemoryMiB: 100}}, 0},
		"exclusive":            {core.JobSpec{Exclusive: true}, core.Placement{Resources: core.Resources{MemoryMiB: 1000}}, 0},
		"a share":              {core.JobSpec{}, core.Placement{MemoryShareMiB: 250}, 750},
		"suspendable":          {core.JobSpec{}, core.Placement{MemoryShareMiB: 250, YieldsShare: true}, 750},
		"no share was free":    {core.JobSpec{}, core.Placement{}, 1000},
		"uncounted":            {core.JobSpec{Terms: uncounted}, core.Placement{Resources: core.Resources{CPUs: 2}}, 500},
		"an uncounted request": {core.JobSpec{MemoryMiB: 100, Terms: uncounted}, core.Placement{}, 900},
	} {
		j := &job{
			info:  &core.Job{Spec: &test.spec, Placements: []core.Placement{test.placement}},
			order: &wire.RunJob{Share: &wire.Share{NodeMemoryMib: 1000, NodeCpus: 4}},
		}
		if got := j.growingOOMScore(); got != test.want && got != max(test.want, ownOOMScore()) {
			t.Errorf("%s: the score is %d, want %d", name, got, test.want)
		}
	}
}
