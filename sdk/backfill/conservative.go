package backfill

import (
	"cmp"
	"math"
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// forever is how long a job without limit lasts: longer than until abi.Never, at which one
// that runs now is taken to end.
const forever = int64(math.MaxInt64)

// lasting is how long a job of that limit, in seconds, needs its nodes, in milliseconds.
func lasting(limit uint32) int64 {
	if limit == abi.NoLimit {
		return forever
	}
	return max(int64(limit)*1000, 1)
}

// step is what a node has free from that time, in Unix milliseconds, until the next step.
type step struct {
	at   int64
	free room
}

// bookings is what each node will have free beside everything that runs, starts and is
// promised, if every job runs to its limit.
type bookings struct {
	nodes [][]step // by row; the first step is now
	c     *cycle.Cycle
	stock *stock // nil: there are no generic resources
	edges []pair // of earliest, kept for its memory
}

// newBookings books what runs and has started, and no promises.
func (s *scheduler) newBookings() *bookings {
	free := make([]room, len(s.c.Free.CPUs))
	for n, cpus := range s.c.Free.CPUs {
		free[n] = roomOf(cpus, s.c.Free.Memory[n])
	}
	b := newBookings(s.c.Now, free, s.releases)
	b.c = s.c
	b.stock = newStock(s.c, s.releases)
	return b
}

func newBookings(now int64, free []room, releases []release) *bookings {
	counts := make([]int, len(free))
	for i := range releases {
		counts[releases[i].node]++
	}
	b := &bookings{nodes: make([][]step, len(free))}
	// Each node has room for the steps of a promise before it needs memory of its own.
	const promise = 2
	all := make([]step, len(releases)+len(b.nodes)*(1+promise))
	for n := range b.nodes {
		size := 1 + promise + counts[n]
		b.nodes[n] = append(all[:0:size], step{at: now, free: free[n]})
		all = all[size:]
	}
	for i := range releases {
		freed := &releases[i]
		b.nodes[freed.node] = append(b.nodes[freed.node], step{at: freed.end, free: freed.held})
	}
	for n, count := range counts {
		if count > 0 {
			b.nodes[n] = accumulate(b.nodes[n])
		}
	}
	return b
}

// accumulate turns what becomes free at each time into what is free from then on. The first step is the earliest.
func accumulate(steps []step) []step {
	sortSteps(steps[1:])
	last := 0
	for _, next := range steps[1:] {
		next.free += steps[last].free
		if next.at != steps[last].at {
			last++
		}
		steps[last] = next
	}
	return steps[:last+1]
}

// sortSteps sorts by time. Most nodes have few jobs, for which insertion is fastest.
func sortSteps(steps []step) {
	if len(steps) > 48 {
		slices.SortFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
		return
	}
	for i := 1; i < len(steps); i++ {
		next, j := steps[i], i
		for ; j > 0 && steps[j-1].at > next.at; j-- {
			steps[j] = steps[j-1]
		}
		steps[j] = next
	}
}

// split returns the number of the step that starts at that time, and makes it if need be.
func (b *bookings) split(n uint32, at int64) int {
	steps := b.nodes[n]
	i := len(steps)
	for i > 0 && steps[i-1].at >= at {
		i--
	}
	if i < len(steps) && steps[i].at == at {
		return i
	}
	steps = append(steps, step{})
	copy(steps[i+1:], steps[i:])
	steps[i] = steps[i-1]
	steps[i].at = at
	b.nodes[n] = steps
	return i
}

// need is what a request takes of a node: all of one that it wants for itself, if that is enough.
func (b *bookings) need(n uint32, r request) room {
	if r.more == 0 || !b.c.Whole(r.more) {
		return r.need
	}
	if all := roomOf(b.c.Nodes.CPUs[n], b.c.Nodes.Memory[n]); all.holds(r.need) {
		return all
	}
	return unbounded
}

// holds reports whether the node has all free all the while that is asked of it.
func (b *bookings) holds(n uint32, r request, from, duration int64) bool {
	until, need := after(from, duration), b.need(n, r)
	steps := b.nodes[n]
	for i := range steps {
		if steps[i].at >= until {
			break
		}
		if (i+1 == len(steps) || steps[i+1].at > from) && !steps[i].free.holds(need) {
			return false
		}
	}
	return b.stock.holds(n, r.more, from, duration)
}

// free is what the node has free at that time.
func (b *bookings) free(n uint32, at int64) room {
	steps := b.nodes[n]
	i := len(steps) - 1
	for steps[i].at > at {
		i--
	}
	return steps[i].free
}

// What becomes of what is free, in units of the request.
const (
	taken = ^room(0) // one less
	given = room(1)
)

// take books what the node must hold.
func (b *bookings) take(n uint32, r request, from, duration int64) {
	b.book(n, r, from, duration, taken)
}

func (b *bookings) book(n uint32, r request, from, duration int64, change room) {
	first, end := b.split(n, from), 0
	if until := after(from, duration); until == forever {
		end = len(b.nodes[n])
	} else {
		end = b.split(n, until)
	}
	steps, need := b.nodes[n][first:end], b.need(n, r)
	for i := range steps {
		steps[i].free += change * need
	}
	b.stock.book(n, r.more, from, duration, change)
}

// earliest finds the first time from which enough nodes of the set hold the request for so
// long. A node's free stretches become edges: a start becomes possible, and no longer; a sweep
// over all of them in order of time counts.
func (b *bookings) earliest(r request, set []uint64, duration int64) (at int64, found bool) {
	sorted := b.edgesOf(r, set, duration)
	count := uint32(0)
	for i := range sorted {
		if sorted[i].second&1 == opens {
			count++
		} else {
			count--
		}
		if count >= r.nodes && (i+1 == len(sorted) || sorted[i+1].first > sorted[i].first) {
			return int64(sorted[i].first), true
		}
	}
	return 0, false
}

// The kinds of edge.
const opens, closes = 0, 1

// edge is the time at which a start on a node becomes possible or impossible. The position keeps the second words
// ascending, which saves sorting by them.
func edge(at int64, node, position int, kind uint64) pair {
	return pair{uint64(at), uint64(node)<<32 | uint64(position)<<1 | kind}
}

// edgesOf returns the edges of a request by time. They are valid until the next call.
func (b *bookings) edgesOf(r request, set []uint64, duration int64) []pair {
	edges := b.edges[:0]
	for n, steps := range b.nodes {
		if !has(set, uint32(n)) {
			continue
		}
		if b.stock != nil && b.c.GPUs(uint32(n)).Concerns(r.more) && len(b.stock.reserved[uint32(n)]) > 0 {
			edges = b.appendStarts(edges, uint32(n), r, duration)
			continue
		}
		steps = b.stock.bound(uint32(n), r.more, steps)
		open, since, need := false, int64(0), b.need(uint32(n), r)
		for i := range steps {
			fits := steps[i].free.holds(need)
			switch {
			case fits && !open:
				open, since = true, steps[i].at
			case !fits && open:
				open = false
				if last := steps[i].at - duration; last >= since {
					edges = append(edges, edge(since, n, len(edges), opens), edge(last+1, n, len(edges), closes))
				}
			}
		}
		if open {
			edges = append(edges, edge(since, n, len(edges), opens))
		}
	}
	b.edges = edges
	sorted, _ := sortPairs(edges, make([]pair, len(edges)))
	return sorted
}

func after(from, duration int64) int64 {
	if duration == forever {
		return forever
	}
	return from + duration
}

// book promises a place to a job that waits, to the first so many.
func (s *scheduler) book(job uint32, r request) {
	if s.promised >= s.o.Reservations {
		s.c.Skip(job, abi.BecausePriority)
		return
	}
	if s.booked == nil {
		s.booked, s.chooses = s.newBookings(), true
	}
	if weights := s.reservingWeights(); weights != nil {
		defer s.useWeights(s.useWeights(weights))
	}
	limit := s.c.Jobs.Limit[job]
	var at int64
	var d division
	x := s.splitterOf(job, r)
	if x == nil || s.selects(r) { // as in forecast
		at, d.nodes = s.placeLater(job, r, limit)
	}
	if x != nil && d.nodes == nil {
		at, d = x.earliest(s.booked, x.allowed(), lasting(limit))
	}
	for i, n := range d.nodes {
		s.booked.take(n, d.part(i, r), at, lasting(limit))
	}
	if d.nodes != nil {
		s.promised++
		s.await(job, d.nodes)
	}
	s.expect(job, at, d.nodes, d.shares)
}

// placeLater finds when and where a job will find its place; nil if it never does.
func (s *scheduler) placeLater(job uint32, r request, limit uint32) (at int64, nodes []uint32) {
	if s.impossible.cover(r, limit) {
		return 0, nil
	}
	if s.selects(r) {
		if !s.selectable(job, r) {
			return 0, nil
		}
		return s.selectLater(s.booked, job, r, s.allowed(job, r), lasting(limit))
	}
	set, duration := s.allowed(job, r), lasting(limit)
	at, found := s.booked.earliest(r, set, duration)
	if !found {
		if s.o.Filter == nil {
			s.impossible.add(r, limit)
		}
		return 0, nil
	}
	if at == s.c.Now && s.c.Whole(r.more) { // what it waits for is not that something ends
		return 0, nil
	}
	rank := s.ranking(job, r)
	s.ranked = s.ranked[:0]
	for n := range uint32(len(s.booked.nodes)) {
		if has(set, n) && s.booked.holds(n, r, at, duration) {
			s.ranked = append(s.ranked, rank(n, s.booked.free(n, at)))
		}
	}
	for _, chosen := range leastOf(s.ranked, r.nodes) {
		nodes = append(nodes, uint32(chosen.second))
	}
	return at, nodes
}
