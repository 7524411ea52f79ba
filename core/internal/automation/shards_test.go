package automation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func TestGPUHoursCountShardsByTheirFraction(t *testing.T) {
	s := newSite(t, 0)
	s.store.Reach(feature.ShardAllowances)
	s.must(core.RegisterNode{Name: "n0", Capacity: core.Resources{CPUs: 4, Gres: "gpu:1,shard:4"}.Divided(), Agent: "a"})
	s.specify(func(spec *core.ClusterSpec) { spec.Accounts = []core.Account{{Name: "lab"}} })
	s.shipped("budget", `{"accounts": {"lab": {"gpu_hours": 1}}}`)
	s.pass(0)
	quarter := func(spec *core.JobSpec) { spec.Account, spec.Gres = "lab", "shard:1" }
	first := s.submit(1, quarter)
	s.pass(0)
	s.wants(first, core.JobRunning)
	s.pass(time.Hour)
	s.end(first, core.JobCompleted)
	second := s.submit(1, quarter)
	s.pass(0)
	s.wants(second, core.JobPending) // before it is placed, it may take a whole GPU
	for allowance := range s.store.View().Allowances() {
		if allowance.Left != 2700 {
			t.Errorf("%d s are left, want three quarters of an hour", allowance.Left)
		}
	}
}
