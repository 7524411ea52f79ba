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
	if byAge = byAge && w.byAge != nil; byAge {
		w.replay(w.byAge, w.Queue.ByAge, started, found)
	}
	if byPriority || !byAge {
		w.replay(w.byPriority, w.Queue.ByPriority, started, found)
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
	nodes inventory.Set
	open  []bool // by node set: it has jobs, and no hidden one was compared with nodes yet
	added []bool // by node set: nodes has it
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

// replay is the state of one pass along the queue.
type replay struct {
	*Window
	// Of all jobs, and of those that fit: a job that is too large says nothing about one that fits.
	contentions [2]contention
	owed        inventory.Set // to hidden jobs
	starting    []bool        // by bucket: its last visible job started
	open        int           // true values in starting and contention.open; without any, hidden jobs change nothing
	usage       eligible.Usage
}

// replay follows the plan along a line that is sorted by compare, and adds the overtakers to found.
func (w *Window) replay(line eligible.Line, compare func(a, b eligible.Entry) int, starts []uint32, found map[core.JobID]bool) {
	q := w.Queue
	r := replay{
		Window: w, contentions: [2]contention{newContention(q), newContention(q)}, owed: q.Nodes.NewSet(),
		starting: make([]bool, q.Groups.Buckets()), usage: slices.Clone(q.Limits.Usage),
	}
	for _, e := range w.firsts {
		r.set(&r.contentions[w.vacancy.fits[e.Kind]].open[q.Groups.Kinds[e.Kind].Set], true)
	}
	chosen := w.selected.chosen
	slices.SortFunc(chosen, compare)
	for i := 0; len(chosen) > 0; i++ {
		if r.open == 0 && compare(line[i][len(line[i])-1], chosen[0]) < 0 {
			continue
		}
		for _, e := range line[i] {
			if len(chosen) > 0 && e.Record == chosen[0].Record {
				chosen = chosen[1:]
				if row := w.selected.rows[e.Record]; row != dropped && r.overtakes(e, w.Jobs[row-1], starts[row-1]) {
					found[w.Jobs[row-1].ID] = true
				}
			} else if r.open > 0 {
				r.passHidden(e)
			}
		}
	}
}

// set changes one of the values that open counts.
func (r *replay) set(value *bool, to bool) {
	if to && !*value {
		r.open++
	} else if !to && *value {
		r.open--
	}
	*value = to
}

func (r *replay) passHidden(e eligible.Entry) {
	q := r.Queue
	kind, fits := &q.Groups.Kinds[e.Kind], r.vacancy.fits[e.Kind]
	like, next := &r.contentions[fits], r.starting[kind.Bucket] && fits != 0
	switch {
	case !like.open[kind.Set] && !next, !r.usage.Allows(q.Takes(e.Record)):
	case next:
		r.set(&r.starting[kind.Bucket], false)
		r.owed.Add(q.Match.Sets.Nodes(kind.Set))
	default:
		r.set(&like.open[kind.Set], false)
		r.owed.AddExcept(q.Match.Sets.Nodes(kind.Set), like.nodes)
	}
}

// overtakes passes a visible job, and reports whether it may use a node that a hidden job is owed.
func (r *replay) overtakes(e eligible.Entry, c *eligible.Candidate, started uint32) bool {
	kind := &r.Queue.Groups.Kinds[e.Kind]
	nodes := r.Queue.Match.Sets.Nodes(kind.Set)
	if nodes.Overlaps(r.owed) {
		r.owed.Add(nodes)
		return true
	}
	r.set(&r.starting[kind.Bucket], started == c.Count)
	for range started {
		r.usage.Add(c.Takes)
	}
	if started < c.Count && r.usage.Allows(c.Takes) {
		r.contentions[0].add(kind.Set, nodes)
		r.contentions[r.vacancy.fits[e.Kind]].add(kind.Set, nodes)
	}
	return false
}
