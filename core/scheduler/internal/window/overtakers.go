package window

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Overtakers returns the jobs that a valid plan may start only because the window hid jobs ahead of them. started has
// the plan's starts by job row.
//
// A job may pass a hidden job on a node if the policy let it pass a visible job that waits for the same node,
// ahead of the hidden one: that is backfill, which a strict policy never does. Otherwise the job waits for the
// next cycle. The window has the first job of every node, so a cycle defers jobs only if it starts others.
func (w *Window) Overtakers(plan *abi.Plan, started []uint32) map[core.JobID]bool {
	if !w.partial {
		return nil
	}
	found := map[core.JobID]bool{}
	byPriority, byAge := w.ordersOf(plan)
	if byAge = byAge && w.order.byAge != nil; byAge {
		w.replay(w.order.byAge, started, found)
	}
	if byPriority || !byAge {
		w.replay(w.order.byPriority, started, found)
	}
	return found
}

// ordersOf reports which orders of the queue a plan's proposals follow. A plan that leaves jobs out does not
// show that it goes by age.
func (w *Window) ordersOf(plan *abi.Plan) (byPriority, byAge bool) {
	byPriority, byAge = true, true
	jobs := 1
	for i := 1; i < len(plan.Proposals); i++ {
		before, row := plan.Proposals[i-1].Job, plan.Proposals[i].Job
		if before == row {
			continue
		}
		jobs++
		a, b := w.Jobs[before], w.Jobs[row]
		byPriority = byPriority && before < row
		byAge = byAge && cmp.Or(cmp.Compare(b.Tier, a.Tier), cmp.Compare(a.Submitted, b.Submitted), cmp.Compare(a.ID, b.ID)) < 0
	}
	return byPriority, byAge && jobs == len(w.Jobs)
}

// contention records the nodes that visible jobs wait for.
type contention struct {
	nodes   inventory.Set
	checked []bool // by node set: a hidden job of this set was compared with nodes
	added   []bool // by node set: nodes has it
}

func newContention(q *eligible.Queue) contention {
	return contention{q.Nodes.NewSet(), make([]bool, q.Match.Sets.Len()), make([]bool, q.Match.Sets.Len())}
}

func (c *contention) add(set uint32, nodes inventory.Set) {
	if !c.added[set] {
		c.added[set] = true
		c.nodes.Add(nodes)
	}
}

// replay follows the plan along the whole queue, and adds the overtakers to found.
func (w *Window) replay(line []eligible.Entry, starts []uint32, found map[core.JobID]bool) {
	q, sets := w.Queue, &w.Queue.Match.Sets
	all := newContention(q)
	fitting := newContention(q)                  // a job that is too large says nothing about one that fits
	owed := q.Nodes.NewSet()                     // to hidden jobs
	starting := make([]bool, q.Groups.Buckets()) // the last visible job of the bucket started
	usage := slices.Clone(q.Limits.Usage)
	for i, left := 0, len(w.Jobs); left > 0; i++ {
		e, like := &line[i], &all
		if e.Fits {
			like = &fitting
		}
		row := w.selected.rows[e.Record]
		if row == 0 {
			next := e.Fits && starting[e.Bucket]
			switch {
			case like.checked[e.Set] && !next, !usage.Allows(q.Takes(e)):
			case next:
				starting[e.Bucket] = false
				owed.Add(sets.Nodes(e.Set))
			default:
				like.checked[e.Set] = true
				owed.AddExcept(sets.Nodes(e.Set), like.nodes)
			}
			continue
		}
		left--
		c, started, nodes := w.Jobs[row-1], starts[row-1], sets.Nodes(e.Set)
		if nodes.Overlaps(owed) {
			found[c.ID] = true
			owed.Add(nodes)
			continue
		}
		starting[e.Bucket] = started == c.Count
		for range started {
			usage.Add(c.Takes)
		}
		if started < c.Count && usage.Allows(c.Takes) {
			all.add(e.Set, nodes)
			like.add(e.Set, nodes)
		}
	}
}
