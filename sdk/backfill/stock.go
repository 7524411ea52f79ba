package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/cycle"
)

// stock is what nodes will have of generic resources: bookings of each kind by itself, in which
// a count stands where memory does. nil has no end.
type stock struct {
	c     *cycle.Cycle
	kinds []kindStock

	reserved map[uint32][]gpuBooking // by node, for divided GPUs

	times  []int64 // of bound, kept for their memory
	merged []step
}

// kindStock is one kind's part of a stock. Few cycles ask for its bookings.
type kindStock struct {
	free   []room // by node
	freed  []release
	booked *bookings // nil until needed
}

// of returns the bookings of a kind.
func (s *stock) of(kind int) *bookings {
	k := &s.kinds[kind]
	if k.booked == nil {
		k.booked = newBookings(s.c.Now, k.free, k.freed)
	}
	return k.booked
}

func newStock(c *cycle.Cycle, releases []release) *stock {
	kinds := c.Gres.Len()
	if kinds == 0 {
		return nil
	}
	s := &stock{c: c, reserved: map[uint32][]gpuBooking{}}
	for kind := range kinds {
		free, freed := make([]room, c.Nodes.Len()), []release{}
		for n := range free {
			free[n] = room(c.Free.Gres[n*kinds+kind])
		}
		for _, r := range releases {
			if r.more == 0 {
				continue
			}
			held := c.Needs(r.more, r.node, kind)
			if c.Whole(r.more) { // it has all, whatever it asked for
				held = c.Gres.Total[int(r.node)*kinds+kind]
			}
			if held > 0 {
				freed = append(freed, release{end: r.end, node: r.node, held: room(held)})
			}
		}
		s.kinds = append(s.kinds, kindStock{free: free, freed: freed})
	}
	return s
}

// holds reports whether a node has what a demand asks for all the while.
func (s *stock) holds(n, demand uint32, from, duration int64) bool {
	if s == nil || demand == 0 {
		return true
	}
	g := s.c.GPUs(n)
	for kind := range s.kinds {
		if need := s.c.Needs(demand, n, kind); need > 0 && !g.Counts(kind) && !s.of(kind).holds(n, request{need: room(need)}, from, duration) {
			return false
		}
	}
	return !g.Concerns(demand) || allStart(g, withBooking(s.reserved[n], gpuBooking{demand, from, after(from, duration)}))
}

// take books what a node must hold.
func (s *stock) take(n, demand uint32, from, duration int64) {
	s.book(n, demand, from, duration, taken)
}

func (s *stock) book(n, demand uint32, from, duration int64, change room) {
	if s == nil || demand == 0 {
		return
	}
	g := s.c.GPUs(n)
	if g.Concerns(demand) {
		s.bookGPUs(n, gpuBooking{demand, from, after(from, duration)}, change)
	}
	for kind := range s.kinds {
		if need := s.c.Needs(demand, n, kind); need > 0 && !g.Counts(kind) {
			s.of(kind).book(n, request{need: room(need)}, from, duration, change)
		}
	}
}

// bound returns a node's steps for a demand: nothing is free while it is not met. They are valid
// until the next call.
func (s *stock) bound(n, demand uint32, steps []step) []step {
	if s == nil || demand == 0 {
		return steps
	}
	s.times = s.times[:0]
	for _, of := range append([][]step{steps}, s.stepsOf(n, demand)...) {
		for i := range of {
			s.times = append(s.times, of[i].at)
		}
	}
	slices.Sort(s.times)
	s.merged = s.merged[:0]
	at := 0
	for _, time := range slices.Compact(s.times) {
		for at+1 < len(steps) && steps[at+1].at <= time {
			at++
		}
		next := step{at: time}
		if s.holds(n, demand, time, 1) {
			next.free = steps[at].free
		}
		s.merged = append(s.merged, next)
	}
	return s.merged
}

func (s *stock) stepsOf(n, demand uint32) [][]step {
	var all [][]step
	for kind := range s.kinds {
		if s.c.Needs(demand, n, kind) > 0 {
			all = append(all, s.of(kind).nodes[n])
		}
	}
	return all
}

// forecastMore is forecast for a job that needs generic resources, or whole nodes.
func (s *scheduler) forecastMore(job uint32, r request, set []uint64) reservation {
	b := s.newBookings()
	at, found := b.earliest(r, set, forever)
	if !found {
		return reservation{}
	}
	if at == s.c.Now && s.c.Whole(r.more) { // what it waits for is not that something ends
		return reservation{made: true}
	}
	return s.reserveAt(b, job, r, set, at)
}

// reserveAt reserves the best nodes of the set that are free from the given time.
func (s *scheduler) reserveAt(b *bookings, job uint32, r request, set []uint64, at int64) reservation {
	t := &timeline{request: r, set: make([]uint64, len(set)), free: make([]room, len(b.nodes))}
	for n := range uint32(len(b.nodes)) {
		t.free[n] = b.free(n, at)
		if has(set, n) && b.holds(n, r, at, forever) {
			t.set[n/64] |= 1 << (n % 64)
			t.fits++
		}
	}
	place := t.reserve(at, s.ranking(job, r))
	place.stock = b.stock
	for _, n := range place.nodes {
		if s.c.Whole(r.more) {
			place.spare[n] = 0
		}
		b.stock.take(n, r.more, at, forever)
	}
	return place
}
