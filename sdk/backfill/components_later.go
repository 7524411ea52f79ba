package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// wait gives the components their reason and, as far as the mode goes, reservations for one time.
func (h *hetJob) wait() {
	switch {
	case h.o.Mode == ModeConservative && h.promised < h.o.Reservations:
		h.book()
	case h.o.Mode == ModeStrict:
		at, nodes := h.earliest(h.newBookings(), nil)
		for _, r := range h.requests {
			if at != 0 {
				h.blocked.close(r.set, h.c.Sets, h.c.SetWords())
			}
		}
		h.expectAll(at, nodes)
	case h.o.Mode == ModeEASY && slices.ContainsFunc(h.jobs, h.mayReserve):
		h.reserve()
	default:
		h.c.SkipAll(h.jobs, abi.BecausePriority)
	}
}

func (h *hetJob) expectAll(at int64, nodes [][]uint32) {
	if nodes == nil {
		h.c.SkipAll(h.jobs, abi.BecauseResources)
	}
	for i := range nodes {
		h.expect(h.jobs[i], at, nodes[i], nil)
	}
}

// book is scheduler.book for all components.
func (h *hetJob) book() {
	if h.booked == nil {
		h.booked, h.chooses = h.newBookings(), true
	}
	at, nodes := h.earliest(h.booked, nil)
	for i := range nodes {
		for _, n := range nodes[i] {
			h.booked.take(n, h.requests[i], at, h.duration(i))
		}
		h.await(h.jobs[i], nodes[i])
	}
	if nodes != nil {
		h.promised++
	}
	h.expectAll(at, nodes)
}

// reserve makes one reservation of ModeEASY for all components.
func (h *hetJob) reserve() {
	b, first, taken := h.newBookings(), len(h.places.list) == 0, h.places.timed
	if slices.ContainsFunc(h.jobs, func(job uint32) bool { return h.c.Jobs.Limit[job] == abi.NoLimit }) {
		taken = h.awaited
	}
	at, nodes := h.earliest(b, taken)
	if nodes == nil && !first {
		h.c.SkipAll(h.jobs, abi.BecausePriority)
		return
	}
	if nodes != nil {
		h.addPlace(reservation{made: true, shadow: at, spare: h.spareAt(b, at, nodes), stock: b.stock})
	}
	for i := range nodes {
		h.lead(h.jobs[i], at, nodes[i])
	}
	h.expectAll(at, nodes)
}

// spareAt returns what each node has left beside the components, and books their generic resources.
func (h *hetJob) spareAt(b *bookings, at int64, nodes [][]uint32) []room {
	spare := slices.Repeat([]room{unbounded}, len(b.nodes))
	for i, r := range h.requests {
		for _, n := range nodes[i] {
			spare[n] = b.free(n, at) - b.need(n, r)
			b.stock.take(n, r.more, at, forever)
		}
	}
	return spare
}

// duration returns for how long a component's reservation needs its nodes.
func (h *hetJob) duration(i int) int64 {
	if h.o.Mode == ModeConservative {
		return lasting(h.c.Jobs.Limit[h.jobs[i]])
	}
	return forever
}

// earliest finds the first time at which all components have nodes other than those taken. It returns 0 if there is none,
// and no nodes if the job does not wait for another to end.
func (h *hetJob) earliest(b *bookings, taken []uint64) (at int64, nodes [][]uint32) {
	if weights := h.reservingWeights(); weights != nil {
		defer h.useWeights(h.useWeights(weights))
	}
	edges, open := make([][]pair, len(h.jobs)), make([][]uint64, len(h.jobs))
	for i, job := range h.jobs {
		r := h.requests[i]
		edges[i] = slices.Clone(b.edgesOf(r, without(h.allowed(job, r), taken), h.duration(i)))
		open[i] = make([]uint64, h.c.SetWords())
	}
	rank := h.rankingBy(func(n uint32) room { return b.free(n, at) })
	// Each attempt ranks all candidates, so after many failures it tries ever fewer of the times, and always the last.
	attempts, skipped := 0, 0
	for next := nextEdge(edges); next != forever; {
		at = next
		for i := range edges {
			edges[i] = sweep(edges[i], at, open[i])
		}
		next = nextEdge(edges)
		if !enough(open, h.counts) {
			continue
		}
		if skipped < 1<<(attempts/16)-1 && next != forever {
			skipped++
			continue
		}
		attempts, skipped = attempts+1, 0
		nodes = h.assign(open, at, rank)
		if nodes != nil && at == h.c.Now {
			return at, nil
		}
		if nodes != nil {
			return at, nodes
		}
	}
	h.searches++
	return 0, nil
}

// nextEdge returns the time of the first edge of all lists, or forever.
func nextEdge(lists [][]pair) int64 {
	at := forever
	for _, edges := range lists {
		if len(edges) > 0 {
			at = min(at, int64(edges[0].first))
		}
	}
	return at
}

// sweep applies the edges of one time to the set of nodes on which a start is possible, and returns the later edges.
func sweep(edges []pair, at int64, open []uint64) []pair {
	for ; len(edges) > 0 && int64(edges[0].first) == at; edges = edges[1:] {
		if n := uint32(edges[0].second >> 32); edges[0].second&1 == opens {
			include(open, n)
		} else {
			exclude(open, n)
		}
	}
	return edges
}
