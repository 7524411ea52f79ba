package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// selectable reports whether Select accepts the job on an empty cluster. It is much cheaper than selectLater.
func (s *scheduler) selectable(job uint32, r request) bool {
	x, set := s.selector, slices.Clone(s.allowed(job, r))
	if x.allCPUs == nil {
		x.allCPUs, x.allMemory = newBitSlices(s.c.Nodes.CPUs), newBitSlices(s.c.Nodes.Memory)
	}
	x.allCPUs.keepAtLeast(set, r.need.cpus())
	x.allMemory.keepAtLeast(set, r.need.memory())
	rank := func(n uint32) pair { return pair{second: s.tie(n)} }
	return sizeOf(set) >= r.nodes && s.callSelect(job, &Candidates{Set: set, At: abi.Never, rank: rank}).Nodes != nil
}

// forecastSelected is forecast with Options.Select.
func (s *scheduler) forecastSelected(job uint32, r request, set []uint64) reservation {
	if !s.selectable(job, r) {
		return reservation{}
	}
	b := s.newBookings()
	at, nodes := s.selectLater(b, job, r, set, forever)
	if nodes == nil {
		return reservation{made: at != 0}
	}
	return s.reserveAt(b, job, r, setOf(nodes, s.c.SetWords()), at)
}

// selectLater finds the first time at which Select accepts the nodes that are free for the duration. It returns 0 if
// there is none, and no nodes if the job does not wait for another to end.
func (s *scheduler) selectLater(b *bookings, job uint32, r request, set []uint64, duration int64) (int64, []uint32) {
	edges, rank := b.edgesOf(r, set, duration), s.ranking(job, r)
	from := &Candidates{Set: make([]uint64, s.c.SetWords())}
	from.rank = func(n uint32) pair { return rank(n, b.free(n, from.At)) }
	for retry := forever; len(edges) > 0 || retry != forever; {
		if from.At, retry = retry, forever; len(edges) > 0 {
			from.At = min(from.At, int64(edges[0].first))
		}
		if edges = sweep(edges, from.At, from.Set); sizeOf(from.Set) < r.nodes {
			continue
		}
		switch chosen := s.callSelect(job, from); {
		case chosen.Nodes != nil && from.At == s.c.Now && s.c.Whole(r.more):
			return from.At, nil
		case chosen.Nodes != nil:
			return from.At, chosen.Nodes
		case chosen.Retry > from.At:
			retry = chosen.Retry
		}
	}
	return 0, nil
}

// selectPreemptible narrows a set to the nodes that Select chooses among those that preemption can free. It first
// offers the nodes that need no victim, so that a job whose victims are still ending preempts no others.
func (s *scheduler) selectPreemptible(job uint32, r request, set []uint64) []uint64 {
	h, prices := hunt{c: s.c, job: job, alone: s.c.Whole(r.more)}, make([]uint64, s.c.Nodes.Len())
	rank := func(n uint32) pair { return pair{prices[n], s.tie(n)} }
	limits := []int{0, 1, anyNumber}
	if len(s.c.Running.Cost) > 0 { // several victims may be cheaper than one
		limits = []int{0, anyNumber}
	}
	from := &Candidates{Set: make([]uint64, len(set)), At: s.c.Now, rank: rank}
	for _, most := range limits {
		for n := range members(without(set, from.Set)) {
			if rows, enough := h.on(n, most); enough {
				prices[n] = priceOf(s.c, rows)
				include(from.Set, n)
			}
		}
		if sizeOf(from.Set) < r.nodes {
			continue
		}
		if nodes := s.callSelect(job, from).Nodes; nodes != nil {
			return setOf(nodes, len(set))
		}
	}
	return make([]uint64, len(set))
}
