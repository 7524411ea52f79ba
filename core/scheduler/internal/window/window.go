// Package window is the second stage of a scheduling cycle. It orders the eligible jobs and selects those that the policy
// sees. A queue longer than the window shares it among node sets, users and job sizes, as docs/plugins/policies.md
// describes; Window.Overtakers keeps that from changing the order of starts. Package input takes the Window.
package window

import (
	"cmp"
	"slices"
	"sort"

	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// Options are the parameters of one selection.
type Options struct {
	Size  int  // exceeded only for the first jobs of each node
	Turn  int  // selects the jobs of the rotating share
	Peers bool // the policy may preempt peers
}

// Window is the jobs that a policy sees in one cycle. The zero value is ready for Select, which reuses its buffers.
type Window struct {
	Queue *eligible.Queue
	Jobs  []*eligible.Candidate // by tier, priority and ID; the index is the job's row in the input

	partial  bool // some eligible jobs are outside
	order    order
	vacancy  vacancy
	selected selection
	store    []eligible.Candidate // backs Jobs
}

// Select fills the window from an updated queue.
func (w *Window) Select(q *eligible.Queue, options Options) {
	w.Queue, w.partial = q, len(q.Entries) > options.Size
	s := &w.selected
	s.rows, s.size = buffer.Zeroed(s.rows, q.Records()), 0
	if w.partial {
		s.fitting = slices.Grow(s.fitting[:0], w.vacancy.markFitting(q, options.Peers))
	}
	w.order.sortByPriority(q)
	if w.partial {
		w.share(options)
	}
	s.first(w.order.byPriority, options.Size-s.size)
	w.list()
}

// SetBacklogReasons calls eligible.Queue.SetBacklogReasons for the jobs outside the window.
func (w *Window) SetBacklogReasons(usage eligible.Usage) (more bool) {
	return w.Queue.SetBacklogReasons(w.selected.rows, usage)
}

func (w *Window) share(options Options) {
	q, s, o, size := w.Queue, &w.selected, &w.order, options.Size
	bySet := grouping{q.Match.Sets.Len(), func(e *eligible.Entry) uint32 { return e.Set }}
	s.first(o.byPriority, size/4)
	w.addHeads(o.byPriority)
	if oldest := size / 8; oldest > 0 {
		o.sortByAge(q)
		w.addHeads(o.byAge)
		s.roundRobin(o.byAge, bySet, min(oldest, size-s.size))
	}
	w.addReserved(min(size/4, size-s.size))

	for i := range o.byPriority {
		if o.byPriority[i].Fits {
			s.fitting = append(s.fitting, o.byPriority[i])
		}
	}
	byUser := grouping{q.Associations(), func(e *eligible.Entry) uint32 { return e.Association }}
	byFootprint := grouping{len(q.Groups.Footprints), func(e *eligible.Entry) uint32 { return e.Footprint }}
	byBucket := grouping{q.Groups.Buckets(), func(e *eligible.Entry) uint32 { return e.Bucket }}
	// A job backfills by ending before a reservation or by fitting beside it. So if any job
	// can, the shortest of a node set or the smallest of a footprint can.
	shares := []func(n int){
		func(n int) { s.least(bySet, func(e *eligible.Entry) uint32 { return e.TimeLimit }, n) },
		func(n int) { s.least(byFootprint, func(e *eligible.Entry) uint32 { return e.Memory }, n) },
		func(n int) { s.roundRobin(s.fitting, byUser, n) },
		func(n int) { s.roundRobin(s.fitting, byBucket, n) },
		func(n int) { s.rotate(options.Turn, n) },
		func(n int) { s.newest(q.Entries, n/4) },
		func(n int) { s.roundRobin(s.fitting, bySet, n) },
	}
	for i, share := range shares {
		if left, parts := size-s.size, len(shares)-i; left > 0 && len(s.fitting) > 0 {
			share((left + parts - 1) / parts)
		}
	}
}

// addHeads adds, for every node, the first job that may use it and the first such job that fits now.
// They are added even to a full window, because Overtakers lets no job pass them unseen.
func (w *Window) addHeads(line []eligible.Entry) {
	sets := &w.Queue.Match.Sets
	for _, fitting := range []bool{false, true} {
		claimed, seen := w.Queue.Nodes.NewSet(), make([]bool, sets.Len())
		for i := range line {
			if e := &line[i]; !seen[e.Set] && (e.Fits || !fitting) {
				seen[e.Set] = true
				if claimed.Add(sets.Nodes(e.Set)) {
					w.selected.add(e)
				}
			}
		}
	}
}

// addReserved adds up to n jobs that hold a backfill reservation.
func (w *Window) addReserved(n int) {
	q := w.Queue
	for i := 0; i < len(q.Backfill.Starts) && n > 0; i++ {
		id := q.Backfill.Starts[i].Job
		if at, found := sort.Find(len(q.Entries), func(at int) int { return cmp.Compare(id, q.ID(&q.Entries[at])) }); found {
			n -= w.selected.add(&q.Entries[at])
		}
	}
}

// list makes a candidate of every selected job, and assigns the rows.
func (w *Window) list() {
	s := &w.selected
	clear(w.store[min(s.size, len(w.store)):])
	w.store, w.Jobs = buffer.Resize(w.store, s.size), w.Jobs[:0]
	reordered := false
	for i := 0; len(w.Jobs) < s.size; i++ {
		if e := &w.order.byPriority[i]; s.rows[e.Record] != 0 {
			c := &w.store[len(w.Jobs)]
			w.Queue.Expand(e, c)
			w.Jobs, reordered = append(w.Jobs, c), reordered || c.Tier != e.Tier
		}
	}
	if reordered {
		slices.SortFunc(w.Jobs, func(a, b *eligible.Candidate) int {
			return cmp.Or(cmp.Compare(b.Tier, a.Tier), cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.ID, b.ID))
		})
	}
	for row, c := range w.Jobs {
		s.rows[c.Record] = uint32(row + 1)
	}
}
