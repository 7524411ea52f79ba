package plans

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestNodeMustBeAvailableAndHaveRoom(t *testing.T) {
	for code, change := range map[core.Code]func(*core.Node, *core.JobSpec){
		"":                    func(*core.Node, *core.JobSpec) {},
		"node_full":           func(n *core.Node, _ *core.JobSpec) { n.Allocated.CPUs++ },
		"node_state_conflict": func(n *core.Node, _ *core.JobSpec) { n.Drain = true },
		"node_not_exclusive":  func(_ *core.Node, s *core.JobSpec) { s.Exclusive = true },
	} {
		ap, spec := Applier{Tx: dbtest.Begin()}, dbtest.Spec()
		node := ap.EditNode("n1")
		node.Capacity.CPUs, node.Allocated.CPUs, node.Jobs = 2, 1, 1
		change(node, spec)
		dbtest.Want(t, "refusal", core.CodeOf(ap.checkNode("n1", core.Resources{CPUs: 1}, spec)), code)
	}
}
