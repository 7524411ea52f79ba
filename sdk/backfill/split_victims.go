package backfill

import (
	"slices"
)

// eviction finds the jobs to preempt for a request with unequal shares.
type eviction struct {
	*tally
	rowsOf map[uint64][]uint32 // the running rows of each possible victim, on the nodes of the set
	chosen map[uint64]bool

	soon, given, asked []uint64 // reused resource vectors
}

// victims returns a division and the jobs to preempt for it: none if the jobs that are ending free enough, and
// otherwise those of the lowest priority that it needs. The division has no nodes if all of them do not suffice.
func (x *splitter) victims(set []uint64) (division, []uint32) {
	c := x.s.c
	e := eviction{tally: x.newTally(), rowsOf: map[uint64][]uint32{}, chosen: map[uint64]bool{}}
	var candidates []uint32 // one row of each
	for n := range members(set) {
		e.measure(n)
		for _, row := range c.On(n) {
			if id := c.Running.Job[row]; c.MayPreempt(x.job, row) {
				if e.rowsOf[id] = append(e.rowsOf[id], row); len(e.rowsOf[id]) == 1 {
					candidates = append(candidates, row)
				}
			}
		}
	}
	SortBy(candidates, func(row uint32) int64 { return int64(c.Running.Job[row]) }) // the youngest first
	SortBy(candidates, func(row uint32) int64 { return -int64(c.Running.Priority[row]) })
	SortBy(candidates, func(row uint32) int64 { return -int64(c.PreemptionCost(row)) })
	taken := 0
	for ; taken < len(candidates) && !e.suffices(); taken++ {
		e.choose(candidates[taken], true)
	}
	if !e.suffices() {
		return division{}, nil
	}
	var victims []uint32
	for _, row := range slices.Backward(candidates[:taken]) {
		if e.choose(row, false); !e.suffices() {
			e.choose(row, true)
			victims = append(victims, row)
		}
	}
	return e.divide(c.Now, func(n uint32) room { return roomOf(c.Free.CPUs[n], c.Free.Memory[n]) }), victims
}

// choose adds the job of a running row to the victims, or removes it.
func (e *eviction) choose(row uint32, chosen bool) {
	running := &e.x.s.c.Running
	e.chosen[running.Job[row]] = chosen
	for _, row := range e.rowsOf[running.Job[row]] {
		e.measure(running.Node[row])
	}
}

// measure sets a node's offer to what it has free once the ending jobs and the victims are gone.
func (e *eviction) measure(n uint32) {
	c, idle := e.x.s.c, true
	e.soon = c.Soon(n, e.soon[:0])
	for _, row := range c.On(n) {
		chosen := e.chosen[c.Running.Job[row]]
		if chosen {
			e.given = c.Given(row, e.given[:0])
			for i, amount := range e.given {
				e.soon[i] += amount
			}
		}
		idle = idle && (chosen || c.Leaving(row))
	}
	e.set(n, e.x.capacity(uint32(e.soon[0]), func(r request) bool {
		if c.Whole(r.more) && !(idle && roomOf(c.Nodes.CPUs[n], c.Nodes.Memory[n]).holds(r.need)) {
			return false
		}
		e.asked = c.Vector(needOf(r), n, e.asked[:0])
		for i, amount := range e.asked {
			if e.soon[i] < amount {
				return false
			}
		}
		return true
	}))
}
