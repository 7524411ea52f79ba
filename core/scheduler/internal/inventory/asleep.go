package inventory

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/sdk/abi"
)

// While an automation can power nodes up, a policy sees those that are powered down as idle nodes of a higher weight.
// A start on one is not committed: the job waits, and each cycle plans it again until its nodes are up.

// sleeper is a node that is asleep, with the record that a policy sees.
type sleeper struct{ actual, shown *core.Node }

func canWake(source Source) bool {
	view, ok := source.(liveSource)
	return ok && view.Granted(core.ActionPower)
}

// asAwake returns a node's record as it will be once it is up, and whether its weight has changed.
func (t *Table) asAwake(node *core.Node) (_ *core.Node, changed bool) {
	known := t.asleep[node.Name]
	if known.actual == node {
		return known.shown, false
	}
	shown := *node
	shown.Power = core.Power{}
	lazymap.Set(&t.asleep, node.Name, sleeper{node, &shown})
	return &shown, known.actual == nil || extraWeight(known.actual) != extraWeight(node)
}

// Asleep returns the actual record of a node that a policy sees as up although it is not, or nil.
func (t *Table) Asleep(name string) *core.Node { return t.asleep[name].actual }

// AnyAsleep reports whether Asleep can return a node.
func (t *Table) AnyAsleep() bool { return len(t.asleep) > 0 }

// extraWeight orders nodes by how soon they can run a job.
func extraWeight(node *core.Node) uint32 {
	const step = abi.PowerWeight
	switch {
	case node == nil:
		return 0
	case node.Power.State == core.PoweringUp:
		return step
	case node.Power.Wanted:
		return 2 * step
	case node.Power.State == core.PoweredDown:
		return 3 * step
	}
	return 4 * step
}
