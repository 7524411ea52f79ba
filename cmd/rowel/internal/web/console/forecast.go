package console

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// The uses of a node. Each gets what the earlier ones leave of it.
const (
	useRunning = iota
	usePrivate // by jobs that the caller cannot see, so their ends are unknown
	usePlanned
	useMaintenance
	useReserved
	useUnavailable
	uses
)

// useClasses are the colour classes of the uses.
var useClasses = [uses]string{"running", "private", "planned", "maintenance", "reserved", "unavailable"}

// span is a job that runs, or one planned start.
type span struct {
	*core.Job
	Planned    bool
	Start, End time.Time // End is zero without a time limit
	Nodes      []string
}

// measure is the resource that a forecast counts.
type measure struct {
	Label  string
	format func(float64) string
	of     func(core.Resources) float64
	ofNode func(*node) amount
}

var measures = map[string]measure{
	"": {
		"CPUs", number, func(r core.Resources) float64 { return float64(r.CPUs) }, func(n *node) amount { return n.CPUs },
	},
	"gpus": {
		"GPUs", number, func(r core.Resources) float64 { return float64(r.MilliGPUs()) / 1000 },
		func(n *node) amount { return n.GPUs },
	},
	"memory": {
		"Memory", func(mib float64) string { return size(mib * (1 << 20)) },
		func(r core.Resources) float64 { return float64(r.MemoryMiB) }, func(n *node) amount { return n.Memory },
	},
}

// grid is the instants at which a forecast is evaluated.
type grid struct {
	from  time.Time
	step  time.Duration
	count int
	width time.Duration // a reservation counts at an instant if it begins within so long after it
}

// index returns the first instant that is not before a time, or count. The zero time is never reached.
func (g grid) index(t time.Time) int {
	if t.IsZero() {
		return g.count
	}
	return int(max(0, min(math.Ceil(float64(t.Sub(g.from))/float64(g.step)), float64(g.count))))
}

// covered returns the ranges of instants at which a reservation counts.
func (g grid) covered(v *reservation) (ranges [][2]int) {
	for start, end := range v.occurrences(g.from) {
		first, last := g.index(start.Add(-g.width)), g.index(end)
		if first == g.count {
			break
		}
		if n := len(ranges); n > 0 && ranges[n-1][1] >= first {
			ranges[n-1][1] = last
		} else if first < last {
			ranges = append(ranges, [2]int{first, last})
		}
	}
	return ranges
}

// load is an amount of one node, from one instant until before another.
type load struct {
	use, first, last int
	amount           float64
}

// forecast is what some nodes are used for if all jobs run to their time limits.
type forecast struct {
	measure
	nodes        []*node
	spans        []span
	reservations reservations
	hidesJobs    bool
}

// loads returns those of each node.
func (f *forecast) loads(g grid) [][]load {
	all, position := make([][]load, len(f.nodes)), make(map[string]int, len(f.nodes))
	seen := make([]float64, len(f.nodes))
	for i, n := range f.nodes {
		position[n.Name] = i
	}
	for _, s := range f.spans {
		for rank, name := range s.Nodes {
			if i, shown := position[name]; shown && s.Planned {
				all[i] = append(all[i], load{usePlanned, g.index(s.Start), g.index(s.End), f.requested(s, f.nodes[i])})
			} else if shown {
				held := f.of(s.Holds(s.Placements[rank]))
				all[i] = append(all[i], load{useRunning, 0, max(g.index(s.End), 1), held}) // also after its limit
				seen[i] += held
			}
		}
	}
	for _, v := range f.reservations {
		f.reserve(all, v, g.covered(v))
	}
	for i, n := range f.nodes {
		if f.hidesJobs {
			all[i] = append(all[i], load{usePrivate, 0, g.count, max(f.ofNode(n).Used-seen[i], 0)})
		}
		if n.Unavailable > 0 {
			all[i] = append(all[i], load{useUnavailable, 0, g.count, f.ofNode(n).Total})
		}
	}
	return all
}

// requested returns a planned job's mean share of a node.
func (f *forecast) requested(s span, n *node) float64 {
	if s.Spec.Exclusive {
		return f.ofNode(n).Total
	}
	t := slurmfmt.Requested(s.Job)
	return f.of(core.Resources{CPUs: uint32(t.CPUs), MemoryMiB: t.MemoryMiB, Gres: t.Gres}) / float64(len(s.Nodes))
}

func (f *forecast) reserve(all [][]load, v *reservation, ranges [][2]int) {
	if len(ranges) == 0 {
		return
	}
	use, parts := useReserved, v.PartsByNode()
	if v.Maintenance {
		use = useMaintenance
	}
	for i, n := range f.nodes {
		if !v.has(n.Name) {
			continue
		}
		held := f.ofNode(n).Total
		if part, divided := parts[n.Name]; divided {
			held = f.of(part)
		}
		for _, r := range ranges {
			all[i] = append(all[i], load{use, r[0], r[1], held})
		}
	}
}

// profile has the amount of each use at each instant of a grid.
type profile struct {
	at       [][uses]float64
	capacity float64
}

// profile adds up a range of the nodes. No node is used beyond its capacity, although planned starts can overlap.
func (f *forecast) profile(g grid, loads [][]load, first, last int) profile {
	p, changes := profile{at: make([][uses]float64, g.count)}, make([][uses]float64, g.count+1)
	changed := make([]bool, g.count+1)
	for i := first; i < last; i++ {
		capacity := f.ofNode(f.nodes[i]).Total
		p.capacity += capacity
		for _, l := range loads[i] {
			changes[l.first][l.use] += l.amount
			changes[l.last][l.use] -= l.amount
			changed[l.first], changed[l.last] = true, true
		}
		var wanted, given [uses]float64
		for at := range p.at { // which holds differences until the end
			if !changed[at] {
				continue
			}
			rest := capacity
			for use := range uses {
				wanted[use] += changes[at][use]
				share := max(min(wanted[use], rest), 0)
				p.at[at][use] += share - given[use]
				given[use], rest = share, rest-share
			}
			changes[at], changed[at] = [uses]float64{}, false
		}
	}
	for at := 1; at < g.count; at++ {
		for use := range uses {
			p.at[at][use] += p.at[at-1][use]
		}
	}
	return p
}

// area is a shape in a box that is as wide as a grid has instants, and 100 high.
type area struct{ Class, Path string }

// areas stacks the uses. Each area reaches the bottom, and covers a part of the one before it.
func (p profile) areas() (stack []area) {
	heights, below := make([]float64, len(p.at)), ""
	for use, class := range useClasses {
		var path strings.Builder
		y := 100
		for at := range heights {
			heights[at] += p.at[at][use]
			if next := 100 - int(math.Round(100*heights[at]/cmp.Or(p.capacity, 1))); next != y {
				y = next
				fmt.Fprintf(&path, "H%dV%d", at, y)
			}
		}
		if path.String() != below {
			below = path.String()
			stack = append(stack, area{class, fmt.Sprintf("M0 100%sH%dV100z", below, len(heights))})
		}
	}
	slices.Reverse(stack)
	return stack
}
