package scheduler

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/state"
)

// The forecast plans each element of an array. Where it cannot, because there are too many or a limit admits only some
// at a time, it gives no time to the jobs behind the array that need its nodes.

// maxElements returns how many further elements one forecast plans. Each costs a pass over the nodes.
func maxElements(nodes int) uint32 { return uint32(min(max(400_000/max(nodes, 1), 100), 1000)) }

// limitElements bounds the elements in a forecast's window, and returns the nodes of the arrays that it has cut. If the
// fixed starts are a policy's, which reserves for one element only, it drops those that lie behind an array.
func (p *pipeline) limitElements(fixedByPolicy bool) (cut map[core.JobID]inventory.Set) {
	q := &p.queue
	cut, left, behind := map[core.JobID]inventory.Set{}, maxElements(len(q.Nodes.List)), q.Nodes.NewSet()
	unfixed := map[core.JobID]bool{}
	for _, c := range p.window.Jobs {
		if fixed := q.Backfill.For(c); fixed != nil && fixedByPolicy && usesAny(fixed.Nodes, behind, &q.Nodes) {
			unfixed[c.ID] = true
		}
		if c.Count < 2 {
			continue
		}
		nodes, further := q.Match.Sets.Nodes(c.Set), min(c.Count-1, left)
		behind.Add(nodes)
		if c.Alternative > 0 { // each partition would get all elements
			further = 0
		}
		if further < c.Count-1 {
			if cut[c.ID] == nil {
				cut[c.ID] = q.Nodes.NewSet()
			}
			cut[c.ID].Add(nodes)
		}
		c.Count, left = 1+further, left-further
	}
	p.loadReservations(slices.DeleteFunc(slices.Clone(q.Backfill.Starts), func(s core.ExpectedStart) bool { return unfixed[s.Job] }))
	q.Backfill.Firm = true
	return cut
}

func usesAny(names []string, nodes inventory.Set, table *inventory.Table) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		row, known := table.Rows[name]
		return known && nodes.Has(int(row))
	})
}

// dropBehindUnplanned removes from a checked forecast the starts that unplanned elements would delay. It keeps only the
// first start of each array.
func (p *pipeline) dropBehindUnplanned(view *state.View, starts []core.ExpectedStart, cut map[core.JobID]inventory.Set) []core.ExpectedStart {
	q := &p.queue
	planned, used := map[core.JobID]uint32{}, map[core.JobID][]string{}
	for _, start := range p.validator.Starts {
		planned[start.Job]++
		used[start.Job] = append(used[start.Job], start.Nodes...)
	}
	for _, start := range starts {
		planned[start.Job]++
		used[start.Job] = append(used[start.Job], start.Nodes...)
	}
	for job := range view.Allocated() {
		if job.ArrayID != 0 {
			used[job.ArrayID] = append(used[job.ArrayID], job.NodeNames()...)
		}
	}
	for id, names := range used {
		array := view.Job(id)
		if !wantsMoreStarts(array, planned[id]) && cut[id] == nil {
			continue
		}
		nodes := q.Nodes.NewSet()
		if cut[id] != nil {
			nodes.Add(cut[id])
		}
		for _, name := range names {
			if row, known := q.Nodes.Rows[name]; known {
				nodes.Insert(int(row))
			}
		}
		rank := rankOf(array, q.Priorities)
		starts = slices.DeleteFunc(starts, func(s core.ExpectedStart) bool {
			return rank.Precedes(rankOf(view.Job(s.Job), q.Priorities)) && usesAny(s.Nodes, nodes, &q.Nodes)
		})
	}
	return firstElements(view, starts)
}

// wantsMoreStarts reports whether a job, which may be nil, is an array with more waiting elements than were planned.
func wantsMoreStarts(job *core.Job, planned uint32) bool {
	if job == nil || !job.ArrayMaster() {
		return false
	}
	waits := job.State == core.JobPending && job.Held == core.NotHeld
	return waits && job.ArrayPending.Len() > planned
}

func rankOf(job *core.Job, priorities *cluster.Priorities) eligible.Rank {
	return eligible.Rank{Priority: priorities.Of(job), ID: job.ID}
}

// firstElements keeps the earliest start of each array in each partition.
func firstElements(view *state.View, starts []core.ExpectedStart) (first []core.ExpectedStart) {
	for _, start := range starts {
		at := -1
		if view.Job(start.Job).ArrayMaster() {
			at = slices.IndexFunc(first, func(s core.ExpectedStart) bool { return s.Job == start.Job && s.Partition == start.Partition })
		}
		if at < 0 {
			first = append(first, start)
		} else if start.At.Before(first[at].At) {
			first[at] = start
		}
	}
	return first
}
