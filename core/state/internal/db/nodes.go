package db

import "github.com/rowelhq/rowel/core"

// nodeTable holds the records of nodes. Every start and end of a job rewrites those of its nodes.
type nodeTable struct {
	ByName  Tree[string, core.Node]
	Claimed Tree[string, core.Node] // nodes that a check has to itself
	Down    Tree[string, core.Node] // nodes that are down and still have jobs
	IMEX    Tree[string, core.Node] // nodes with IMEX channels
}

func newNodeTable() nodeTable {
	less := func(a, b string) bool { return a < b }
	return nodeTable{
		ByName: newTree[string, core.Node](less), Claimed: newTree[string, core.Node](less),
		Down: newTree[string, core.Node](less), IMEX: newTree[string, core.Node](less),
	}
}

func (t nodeTable) copied() nodeTable {
	return nodeTable{ByName: t.ByName.copied(), Claimed: t.Claimed.copied(), Down: t.Down.copied(), IMEX: t.IMEX.copied()}
}

// Put writes a record and returns the one that it replaces, or nil.
func (t nodeTable) Put(node *core.Node) *core.Node {
	before := t.ByName.Set(node.Name, node)
	if node.Claim.Check != "" {
		t.Claimed.Set(node.Name, node)
	} else if before != nil && before.Claim.Check != "" {
		t.Claimed.Remove(node.Name)
	}
	if node.Down && node.Jobs > 0 {
		t.Down.Set(node.Name, node)
	} else if before != nil && before.Down {
		t.Down.Remove(node.Name)
	}
	if node.IMEXChannels > 0 {
		t.IMEX.Set(node.Name, node)
	} else if before != nil && before.IMEXChannels > 0 {
		t.IMEX.Remove(node.Name)
	}
	return before
}

func (t nodeTable) Remove(name string) {
	t.ByName.Remove(name)
	t.Claimed.Remove(name)
	t.Down.Remove(name)
	t.IMEX.Remove(name)
}
