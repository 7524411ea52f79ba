package scheduler

import (
	"iter"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// drawNodes draws the nodes whose records have changed, or all of them unless the rest of the picture stands. It reports
// whether all are as good for jobs as they were, whatever runs on them.
func (p *picture) drawNodes(nodes iter.Seq[*core.Node], stands bool) bool {
	p.changed = p.changed[:0]
	row := 0
	for node := range nodes {
		if p.hidden[node.Name] {
			node = asDown(*node)
		}
		if row == len(p.nodes) {
			p.nodes, stands = append(p.nodes, nil), false
		}
		if was := p.nodes[row]; was != node {
			stands = stands && equallyGood(was, node)
			p.nodes[row] = node // in place: who judges jobs has the same list
			p.changed = append(p.changed, row)
		}
		row++
	}
	stands = stands && row == len(p.nodes)
	clear(p.nodes[row:])
	p.nodes = p.nodes[:row]
	if !stands {
		p.changed = p.changed[:0]
		for row := range p.nodes {
			p.changed = append(p.changed, row)
		}
	}
	c := &p.Nodes
	p.free, c.CPUs, c.Memory, c.CPUsFree = sized(p.free, row), sized(c.CPUs, row), sized(c.Memory, row), sized(c.CPUsFree, row)
	c.MemoryFree, c.Weight, c.Name = sized(c.MemoryFree, row), sized(c.Weight, row), sized(c.Name, row)
	for _, row := range p.changed {
		p.drawNode(row)
	}
	if !stands {
		p.nameNodes()
		p.demands.learn(p)
		p.lasting.strings, p.lasting.bytes = len(p.StringEnds), len(p.StringBytes)
	}
	p.StringEnds, p.StringBytes = p.StringEnds[:p.lasting.strings], p.StringBytes[:p.lasting.bytes]
	clear(p.strings)
	p.demands.draw(p)
	return stands
}

func (p *picture) drawNode(row int) {
	node, c := p.nodes[row], &p.Nodes
	p.free[row] = core.Resources{}
	if node.Schedulable() && p.owners[node.Name] == nil {
		p.free[row] = node.Free()
	}
	c.CPUs[row], c.Memory[row] = node.Capacity.CPUs, mebibytes(node.Capacity.MemoryMiB)
	c.CPUsFree[row], c.MemoryFree[row] = p.free[row].CPUs, mebibytes(p.free[row].MemoryMiB)
	c.Weight[row] = p.gate.rules.Weight(node.Name)
}

// nameNodes begins the dictionary anew, with the names of the nodes.
func (p *picture) nameNodes() {
	p.StringEnds, p.StringBytes = p.StringEnds[:0], p.StringBytes[:0]
	if p.rows == nil {
		p.rows, p.strings = map[string]uint32{}, map[string]uint32{}
	}
	clear(p.rows)
	for row, node := range p.nodes {
		p.rows[node.Name] = uint32(row)
		p.Nodes.Name[row] = p.intern(node.Name)
	}
}

// equallyGood reports whether a node that was registered can hold the same jobs as it could, and has the same said of it
// if it can hold none.
func equallyGood(was, now *core.Node) bool {
	return was != nil && was.Name == now.Name && was.Capacity == now.Capacity && was.Schedulable() == now.Schedulable() &&
		was.Down == now.Down && was.DownReason == now.DownReason && was.Why() == now.Why() && maps.Equal(was.Labels, now.Labels)
}

// sized returns a slice with that many elements, of which it keeps those that it has.
func sized[T any](s []T, size int) []T {
	return slices.Grow(s[:min(len(s), size)], size-min(len(s), size))[:size]
}
