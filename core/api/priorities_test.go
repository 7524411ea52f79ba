package api

import (
	"sync"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func TestUpgradedStrictClusterKeepsItsSprio(t *testing.T) {
	for level, want := range map[uint32]bool{5: false, 6: true} {
		r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
		r.store.Reach(level)
		r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Slurm: core.SlurmSettings{Strict: true}}})
		r.store.Reach(6)
		got, err := jobService{server: r.server}.priorities(t.Context(), &wire.PrioritiesRequest{})
		if err != nil || got.GetAsInSlurm() != want {
			t.Errorf("strict since level %d: as in Slurm is %t, %v", level, got.GetAsInSlurm(), err)
		}
	}
}
