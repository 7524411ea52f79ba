package state

import "github.com/rowelhq/rowel/core"

// nodeTable holds the records of nodes. Every start and end of a job rewrites those of its nodes.
type nodeTable struct {
	names   index[string, core.Node]
	claimed index[string, core.Node] // nodes that a check has to itself
	down    index[string, core.Node] // nodes that are down and still have jobs
}

func newNodeTable() nodeTable {
	less := func(a, b string) bool { return a < b }
	return nodeTable{
		names: newIndex[string, core.Node](less), claimed: newIndex[string, core.Node](less),
		down: newIndex[string, core.Node](less),
	}
}

func (t nodeTable) copied() nodeTable {
	return nodeTable{names: t.names.copied(), claimed: t.claimed.copied(), down: t.down.copied()}
}

// put writes a record and returns the one that it replaces, or nil.
func (t nodeTable) put(node *core.Node) *core.Node {
	before := t.names.set(node.Name, node)
	if node.Claim.Check != "" {
		t.claimed.set(node.Name, node)
	} else if before != nil && before.Claim.Check != "" {
		t.claimed.remove(node.Name)
	}
	if node.Down && node.Jobs > 0 {
		t.down.set(node.Name, node)
	} else if before != nil && before.Down {
		t.down.remove(node.Name)
	}
	return before
}

func (t nodeTable) remove(name string) {
	t.names.remove(name)
	t.claimed.remove(name)
	t.down.remove(name)
}
