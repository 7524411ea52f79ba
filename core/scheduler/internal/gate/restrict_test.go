package gate

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestJobGivesUpAPreferenceThatAnExclusionLeavesNoRoom(t *testing.T) {
	s := newSite(t, 4)
	s.Specify(func(spec *core.ClusterSpec) {
		spec.Nodes = []core.NodeSpec{{Nodes: "n[1-2]", Features: []string{"fast"}}}
	})
	s.Run("n2", sitetest.CPUs(4))
	prefers := func(spec *core.JobSpec) { spec.Terms = &core.Terms{Prefer: "fast"} }
	s.SubmitMany(2, prefers)
	s.Submit(prefers, func(spec *core.JobSpec) { spec.Terms.Exclude = "n4" })
	s.Submit(prefers, sitetest.Lasts(time.Minute))
	s.rule("r", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Exclude([]string{"n1"}, "one", 2, 4)
		a.Exclude([]string{"n1", "n3"}, "two", 3)
		a.Exclude([]string{"n3"}, "none that it prefers", 5)
		return nil
	})
	s.offers("2@n2,n3,n4 3@n2,n4 4@n2,n3 5@n1,n2")
}

func TestExclusionLeavesEachJobItsOwnNodes(t *testing.T) {
	s := newSite(t, 3)
	s.Submit()
	s.Submit(func(spec *core.JobSpec) { spec.Terms = &core.Terms{Exclude: "n3"} })
	s.rule("r", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Exclude([]string{"n1"}, "hot", 1, 2)
		return nil
	})
	s.offers("1@n2,n3 2@n2")
}
