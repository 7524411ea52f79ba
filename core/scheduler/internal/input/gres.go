package input

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/sdk/abi"
)

// demand is a job's need or allocation on a node, besides CPUs and memory.
type demand struct {
	gres  core.Gres
	whole bool

	partition string // see withCPUs
	cpus      uint32
}

// gresTable writes generic resources and demands. It parses each distinct list once.
type gresTable struct {
	kinds   []core.GresItem // without counts, sorted
	counts  map[core.Gres][]uint32
	demands map[demand]uint32
	limited []*core.Partition // those that have a kind for their CPUs
}

// setKinds lists the kinds that the nodes have: each type, and each name for all its types together.
func (t *gresTable) setKinds(c *abi.GresColumns, nodes []*core.Node, limited []*core.Partition, strings *dictionary) {
	*t = gresTable{counts: map[core.Gres][]uint32{}, demands: map[demand]uint32{}, limited: limited}
	for _, p := range limited {
		t.kinds = append(t.kinds, cpuKind(p.Name))
	}
	seen := map[core.Gres]bool{}
	for _, node := range nodes {
		if list := node.Capacity.Gres; list != "" && !seen[list] {
			seen[list] = true
			for _, item := range list.Items() {
				t.kinds = append(t.kinds, core.GresItem{Name: item.Name}, core.GresItem{Name: item.Name, Type: item.Type})
			}
		}
	}
	slices.SortFunc(t.kinds, compareKinds)
	t.kinds = slices.Compact(t.kinds)
	c.Kind, c.Of = c.Kind[:0], c.Of[:0]
	for _, kind := range t.kinds {
		name := kind.Name
		if kind.Type != "" {
			name += ":" + kind.Type
		}
		untyped, _ := t.find(kind.Name, "")
		c.Kind, c.Of = append(c.Kind, strings.addPermanent(name)), append(c.Of, uint32(untyped))
	}
	c.Total, c.Free = buffer.Resize(c.Total, len(t.kinds)*len(nodes)), buffer.Resize(c.Free, len(t.kinds)*len(nodes))
}

func (t *gresTable) setNode(c *abi.GresColumns, row int, total, free core.Gres) {
	if kinds := len(t.kinds); kinds > 0 {
		copy(c.Total[row*kinds:], t.count(total))
		copy(c.Free[row*kinds:], t.count(free))
	}
}

// resetDemands leaves only row 0, the empty demand.
func (t *gresTable) resetDemands(c *abi.DemandColumns) {
	clear(t.demands)
	t.demands[demand{}] = 0
	c.Whole, c.Gres = buffer.Zeroed(c.Whole, 1), buffer.Zeroed(c.Gres, len(t.kinds))
}

func (t *gresTable) demandRow(c *abi.DemandColumns, d demand) uint32 {
	if d == (demand{}) {
		return 0
	}
	row, isNew := buffer.Number(t.demands, d)
	if isNew {
		c.Whole, c.Gres = append(c.Whole, 0), append(c.Gres, t.count(d.gres)...)
		if kind, limited := t.find(cpuKind(d.partition).Name, ""); limited {
			c.Gres[int(row)*len(t.kinds)+kind] = d.cpus
		}
		if d.whole {
			c.Whole[row] = 1
		}
	}
	return row
}

// count returns how many of each kind a list has.
func (t *gresTable) count(list core.Gres) []uint32 {
	counts := t.counts[list]
	if counts != nil {
		return counts
	}
	counts = make([]uint32, len(t.kinds))
	for _, item := range list.Items() {
		if untyped, known := t.find(item.Name, ""); known {
			counts[untyped] += item.Count
		}
		if typed, known := t.find(item.Name, item.Type); known && item.Type != "" {
			counts[typed] += item.Count
		}
	}
	t.counts[list] = counts
	return counts
}

func (t *gresTable) find(name, typ string) (kind int, known bool) {
	return slices.BinarySearchFunc(t.kinds, core.GresItem{Name: name, Type: typ}, compareKinds)
}

func compareKinds(a, b core.GresItem) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Type, b.Type))
}
