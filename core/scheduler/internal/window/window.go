// Package window is the second stage of a scheduling cycle. It orders the eligible jobs and selects those that the policy
// sees. A queue longer than the window shares it among node sets, users and job sizes, as docs/plugins/policies.md
// describes; Window.Overtakers keeps that from changing the order of starts. Package input takes the Window.
package window

import (
	"slices"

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
	Jobs  []*eligible.Candidate // by tier, priority and ID; the index is the candidate's row in the input

	partial           bool             // some eligible jobs are outside
	byPriority, byAge eligible.Line    // see eligible.Queue.Lines
	firsts            []eligible.Entry // of each kind
	vacancy           vacancy
	selected          selection
	store             []eligible.Candidate // backs Jobs
	hasAlternatives   bool
	alternatives      map[uint32][]uint32 // by record: the rows of a job that has several
}

// Select fills the window from an updated queue.
func (w *Window) Select(q *eligible.Queue, options Options) {
	s := &w.selected
	s.reset(q)
	w.Queue, w.partial = q, q.Len() > options.Size
	if w.byPriority, w.byAge = q.Lines(); w.partial {
		w.share(options)
	}
	s.first(w.byPriority, options.Size-len(s.chosen))
	if w.partial && q.HasComponents {
		w.addComponents()
	}
	w.list(options.Size)
	w.DropPartialJobs()
}

// SetBacklogReasons calls eligible.Queue.SetBacklogReasons for the jobs outside the window.
func (w *Window) SetBacklogReasons(usage eligible.Usage) (more bool) {
	w.selected.rows = buffer.Resize(w.selected.rows, len(w.Queue.Entries)) // a kept window is older than some records
	return w.Queue.SetBacklogReasons(w.selected.rows, usage)
}

func (w *Window) share(options Options) {
	q, s, line, size := w.Queue, &w.selected, w.byPriority, options.Size
	fitting := w.vacancy.findFitting(q, options.Peers)
	fits := w.vacancy.fits
	bySet := grouping{q.Match.Sets.Len(), func(k *eligible.Kind) uint32 { return k.Set }}
	s.first(line, size/4)
	if size/8 == 0 {
		w.byAge = nil
	}
	w.addHeads(w.byAge)
	w.addHeads(line)
	s.roundRobin(w.byAge, w.vacancy.present, bySet, min(size/8, size-len(s.chosen)))
	w.addReserved(min(size/4, size-len(s.chosen)))

	byUser := grouping{count: q.Associations()}
	byFootprint := grouping{len(q.Groups.Footprints), func(k *eligible.Kind) uint32 { return k.Footprint }}
	byBucket := grouping{q.Groups.Buckets(), func(k *eligible.Kind) uint32 { return k.Bucket }}
	// A job backfills by ending before a reservation or by fitting beside it. So if any job
	// can, the shortest of a node set or the smallest of a footprint can.
	shares := []func(n int){
		func(n int) { s.least(w.firsts, fits, bySet, func(k *eligible.Kind) uint32 { return k.TimeLimit }, n) },
		func(n int) {
			s.least(w.firsts, fits, byFootprint, func(k *eligible.Kind) uint32 { return k.Memory }, n)
		},
		func(n int) { s.roundRobin(line, fits, byUser, n) },
		func(n int) { s.roundRobin(line, fits, byBucket, n) },
		func(n int) { s.rotate(line, fits, fitting, options.Turn, n) },
		func(n int) { s.newest(fits, n/4) },
		func(n int) { s.roundRobin(line, fits, bySet, n) },
	}
	for i, share := range shares {
		if left, parts := size-len(s.chosen), len(shares)-i; left > 0 && fitting > 0 {
			share((left + parts - 1) / parts)
		}
	}
}

// addHeads adds, for every node, the first job that may use it and the first such job that fits now.
// They are added even to a full window, because Overtakers lets no job pass them unseen. It sets firsts for the line.
func (w *Window) addHeads(line eligible.Line) {
	sets := &w.Queue.Match.Sets
	w.firsts = w.selected.firstOfKinds(w.firsts[:0], line)
	for _, among := range []filter{w.vacancy.present, w.vacancy.fits} {
		claimed, seen := w.Queue.Nodes.NewSet(), make([]bool, sets.Len())
		for _, e := range w.firsts {
			if set := w.Queue.Groups.Kinds[e.Kind].Set; !seen[set] && among[e.Kind] != 0 {
				seen[set] = true
				if claimed.Add(sets.Nodes(set)) {
					w.selected.add(e.Record)
				}
			}
		}
	}
}

// addReserved adds up to n jobs that hold a backfill reservation.
func (w *Window) addReserved(n int) {
	q := w.Queue
	for i := 0; i < len(q.Backfill.Starts) && n > 0; i++ {
		if record, found := q.Find(q.Backfill.Starts[i].Job); found && q.Entries[record].Kind != 0 {
			n -= w.selected.add(record)
		}
	}
}

// list makes the candidates of the selected jobs, and assigns the rows.
func (w *Window) list(size int) {
	q := w.Queue
	if w.partial {
		w.selected.sort()
	}
	if reordered := w.expand(size); q.HasComponents && w.separateComponents() || reordered {
		slices.SortFunc(w.Jobs, eligible.InQueueOrder)
	}
	w.assignRows()
}
