// Package input is the fourth stage of a scheduling cycle. It writes the nodes, the window's jobs and the running jobs into
// the columns of an abi.Picture, adds the optional inputs that the policy declares, and computes the fingerprint that
// tells whether the policy must be called again. It decides nothing.
package input

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Builder builds one policy's input. The zero value is ready for Build, which reuses its buffers.
type Builder struct {
	Picture  abi.Picture
	Optional Optional

	strings dictionary
	gres    gresTable
	devices deviceTable
	running runningCache
	levels  levelTable
	limits  limitTable

	nodes        []*core.Node // the records that the node columns show
	nodesVersion uint64       // of their inventory.Table

	sets         []uint32 // by node set: 1 + its number in the input
	associations []associationColumns
	timeLimits   uint64    // a hash of those of the running jobs
	until        time.Time // when the level of a running job next changes; zero: never
}

// Build fills Picture.
func (b *Builder) Build(w *window.Window, cycle uint64) {
	p, q := &b.Picture, w.Queue
	p.Cycle, p.Now, p.Seed = cycle, q.Now.UnixMilli(), seedOf(cycle)
	b.levels.reset()
	b.addNodes(&q.Nodes)
	b.addCPULimits(&q.Nodes)
	b.addJobs(w)
	b.addRunning(q)
	b.levels.write(&p.Levels, q.Limits.Rules)
	b.addReservations(w)
	if b.Optional.add(p, &b.strings, w); b.Optional.Has(abi.InputShares) {
		b.addSplits(w)
	}
	b.addComponents(w)
	b.addAlternatives(w)
}

// Keep stands in for Build if the nodes, the running jobs and the window are the same as before. It reports false if the
// fingerprint may have changed all the same.
func (b *Builder) Keep(q *eligible.Queue) bool {
	for _, name := range b.Optional.Names {
		switch name {
		case abi.InputShares, abi.InputComponents, abi.InputAlternatives:
		case abi.InputJobs, abi.InputRunning, abi.InputLabels, abi.InputPeers, abi.InputFinished, abi.InputAges:
		case abi.InputLoad, abi.InputState: // not in the fingerprint
		default:
			return false
		}
	}
	if b.until.After(q.Now) {
		q.WakeAt(b.until)
		return true
	}
	return b.until.IsZero()
}

// addNodes rewrites the rows whose records have changed, and all rows if the table was rebuilt.
func (b *Builder) addNodes(t *inventory.Table) {
	c, n := &b.Picture.Nodes, len(t.List)
	rebuilt := b.nodesVersion != t.Version
	if rebuilt {
		b.nodesVersion, b.nodes = t.Version, buffer.Zeroed(b.nodes, n)
		for _, column := range []*[]uint32{&c.CPUs, &c.Memory, &c.CPUsFree, &c.MemoryFree, &c.Name} {
			*column = buffer.Resize(*column, n)
		}
		c.Weight = append(c.Weight[:0], t.Weights...)
		b.strings.reset(&b.Picture)
		for row, node := range t.List {
			c.Name[row] = b.strings.addPermanent(node.Name)
		}
		b.gres.setKinds(&b.Picture.Gres, t.List, t.CPULimits(), &b.strings)
	}
	b.strings.nextCycle()
	b.devices.begin(&b.Picture, t.List, &b.gres, rebuilt)
	b.gres.resetDemands(&b.Picture.Demands)
	for row, node := range t.List {
		if b.nodes[row] != node {
			b.nodes[row] = node
			c.CPUs[row], c.Memory[row] = node.Capacity.CPUs, eligible.MiB(node.Capacity.MemoryMiB)
			c.CPUsFree[row], c.MemoryFree[row] = t.Free[row].CPUs, eligible.MiB(t.Free[row].MemoryMiB)
			b.gres.setNode(&b.Picture.Gres, row, node.Capacity.Gres, t.Free[row].UsableGres())
		}
	}
}

// addComponents lists the heterogeneous jobs of the window, which has all components of each.
func (b *Builder) addComponents(w *window.Window) {
	c := &b.Picture.Components
	*c = abi.ComponentColumns{}
	if !w.Queue.HasComponents {
		return
	}
	rows := map[core.JobID]uint32{}
	for row, job := range w.Jobs {
		if job.Job.HetLeader() != 0 {
			rows[job.ID] = uint32(row)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(rows)) {
		c.Job, c.Leader = append(c.Job, rows[id]), append(c.Leader, rows[w.Jobs[rows[id]].Job.HetLeader()])
	}
}

// addAlternatives lists the jobs that have several rows.
func (b *Builder) addAlternatives(w *window.Window) {
	c := &b.Picture.Alternatives
	*c = abi.AlternativeColumns{}
	if !w.HasAlternatives() {
		return
	}
	for row, job := range w.Jobs {
		rows := w.AlternativesOf(job)
		if len(rows) < 2 || rows[0] != uint32(row) {
			continue
		}
		first := slices.MinFunc(rows, func(x, y uint32) int { return cmp.Compare(w.Jobs[x].Alternative, w.Jobs[y].Alternative) })
		for _, other := range rows {
			c.Job, c.Default = append(c.Job, other), append(c.Default, first)
		}
	}
}

// addReservations lists the backfill reservations of the window's jobs, in the order of the plan that made them.
func (b *Builder) addReservations(w *window.Window) {
	c, backfill := &b.Picture.Promises, &w.Queue.Backfill
	c.Job, c.At, c.End, c.Node = c.Job[:0], c.At[:0], c.End[:0], c.Node[:0]
	rows := make(map[*core.ExpectedStart]uint32, len(backfill.Starts))
	for row, job := range w.Jobs {
		if start := backfill.For(job); start != nil {
			rows[start] = uint32(row)
		}
	}
	for i := range backfill.Starts {
		start := &backfill.Starts[i]
		row, visible := rows[start]
		if !visible {
			continue
		}
		for _, name := range start.Nodes {
			if node, known := w.Queue.Nodes.Rows[name]; known {
				c.Node = append(c.Node, node)
			}
		}
		c.Job, c.At, c.End = append(c.Job, row), append(c.At, start.At.UnixMilli()), append(c.End, uint32(len(c.Node)))
	}
}

// seedOf derives a policy's randomness from the cycle's number (splitmix64), so that a cycle can be replayed.
func seedOf(cycle uint64) uint64 {
	z := cycle + 0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}
