package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// Candidates are the nodes that Options.Select may choose from, at least as many as the job needs. They are valid
// only during the call.
type Candidates struct {
	Set []uint64 // a node set as in abi.Picture; read only
	At  int64    // when the job would start, in Unix milliseconds; abi.Never asks whether it ever could

	rank func(node uint32) pair
}

// Nodes returns the rows of all candidates.
func (c *Candidates) Nodes() []uint32 { return slices.Collect(members(c.Set)) }

// Best returns the count best of some candidates, by the policy's Score or Placement. It overwrites nodes.
func (c *Candidates) Best(nodes []uint32, count int) []uint32 {
	if count >= len(nodes) || count == 0 {
		return nodes[:min(count, len(nodes))]
	}
	best := make([]pair, 0, count+1)
	for _, n := range nodes {
		rank, at := c.rank(n), len(best)
		if at == count && !rank.less(best[at-1]) {
			continue
		}
		for best = best[:at+1]; at > 0 && rank.less(best[at-1]); at-- {
			best[at] = best[at-1]
		}
		best[at] = rank
		best = best[:min(len(best), count)]
	}
	for i := range best {
		nodes[i] = uint32(best[i].second)
	}
	return nodes[:count]
}

// Selection is the answer of Options.Select.
type Selection struct {
	Nodes []uint32 // as many candidates as the job needs; none if no set is acceptable

	// Without nodes:
	Reason string // the pending reason that users see; optional
	Retry  int64  // a later time at which the same candidates may be acceptable; 0: none
}

// selector holds the indexes behind Options.Select and Options.NodeScore.
type selector struct {
	c                  *cycle.Cycle
	cpus, memory       *bitSlices         // free
	allCPUs, allMemory *bitSlices         // total; nil until needed
	suited             map[uint32]*suited // by demand
	changed            []uint32           // the nodes of every allocation so far
	set                []uint64           // reused by withRoom
	scores             *scoreIndex        // nil until NodeScore is needed

	job    uint32 // the last job that Select refused, plus 1
	reason string
}

// suited is the set of nodes that met a demand after the first seen changes.
type suited struct {
	set  []uint64
	seen int
}

func newSelector(c *cycle.Cycle, o Options) *selector {
	if o.Select == nil && o.NodeScore == nil {
		return nil
	}
	return &selector{
		c: c, cpus: newBitSlices(c.Free.CPUs), memory: newBitSlices(c.Free.Memory), suited: map[uint32]*suited{},
	}
}

func (x *selector) shrink(n uint32) {
	x.cpus.set(n, x.c.Free.CPUs[n])
	x.memory.set(n, x.c.Free.Memory[n])
	if x.scores != nil {
		x.scores.update(n)
	}
	x.changed = append(x.changed, n)
}

// withRoom returns the eligible nodes that have room for a request now. The set is valid until the next call.
func (x *selector) withRoom(r request) []uint64 {
	x.set = append(x.set[:0], x.c.Set(r.set)...)
	if r.more != 0 {
		for i, word := range x.meeting(r.more) {
			x.set[i] &= word
		}
	}
	x.cpus.keepAtLeast(x.set, r.need.cpus())
	x.memory.keepAtLeast(x.set, r.need.memory())
	return x.set
}

// meeting returns the nodes that meet a demand now. It checks again only the nodes that have changed.
func (x *selector) meeting(demand uint32) []uint64 {
	known := x.suited[demand]
	if known == nil {
		known = &suited{make([]uint64, len(x.set)), len(x.changed)}
		x.suited[demand] = known
		for n := range uint32(x.c.Nodes.Len()) {
			if x.c.Suits(n, demand) {
				include(known.set, n)
			}
		}
	}
	for _, n := range x.changed[known.seen:] {
		if has(known.set, n) && !x.c.Suits(n, demand) {
			exclude(known.set, n)
		}
	}
	known.seen = len(x.changed)
	return known.set
}

func (x *selector) refused(job uint32) bool { return x != nil && x.job == job+1 }

// explain gives a pending job the reason for which Select refused it.
func (x *selector) explain(job uint32) {
	if x.refused(job) && x.reason != "" {
		x.c.Defer(job, x.reason)
	}
}

func (s *scheduler) selects(r request) bool { return r.nodes > 1 && s.o.Select != nil }

// callSelect calls Options.Select for the job's equal shares, and keeps the reason of a refusal.
func (s *scheduler) callSelect(job uint32, from *Candidates) Selection {
	chosen := s.validSelection(job, from)
	if chosen.Nodes == nil && (from.At == s.c.Now || from.At == abi.Never) {
		s.selector.job, s.selector.reason = job+1, chosen.Reason
	}
	return chosen
}

// validSelection calls Options.Select and validates its answer.
func (s *scheduler) validSelection(job uint32, from *Candidates) Selection {
	chosen := s.o.Select(s.c, job, from)
	if len(chosen.Nodes) == 0 {
		return Selection{Reason: chosen.Reason, Retry: chosen.Retry}
	}
	foreign := func(n uint32) bool { return !has(from.Set, n) }
	if len(chosen.Nodes) != int(s.c.Jobs.Nodes[job]) || slices.ContainsFunc(chosen.Nodes, foreign) {
		panic("Select must return as many of the candidates as the job needs, or none")
	}
	return chosen
}

// selectNow is find with Select or NodeScore.
func (s *scheduler) selectNow(job uint32, r request, passed int) bool {
	c, set := s.c, s.selector.withRoom(r)
	if sizeOf(set) < r.nodes {
		s.unmet.add(r, 0)
		return false
	}
	if s.excludeReserved(set, job, r, passed); (passed > 0 || s.booked != nil) && sizeOf(set) < r.nodes {
		s.unmetSpare.add(r, s.counted(job, passed))
		return false
	}
	if s.o.Filter != nil {
		for n := range members(set) {
			if !s.o.Filter(c, job, n) {
				exclude(set, n)
			}
		}
		if sizeOf(set) < r.nodes {
			s.filtered = job + 1
			return false
		}
	}
	if !s.selects(r) && !s.prefers(job) {
		s.picked = s.bestScored(job, set, r.nodes)
		return true
	}
	rank := s.ranking(job, r)
	from := &Candidates{Set: set, At: c.Now}
	from.rank = func(n uint32) pair { return rank(n, roomOf(c.Free.CPUs[n], c.Free.Memory[n])) }
	if s.selects(r) {
		s.picked = append(s.picked[:0], s.callSelect(job, from).Nodes...)
	} else {
		s.picked = from.Best(from.Nodes(), int(r.nodes))
	}
	return len(s.picked) > 0
}

// excludeReserved removes the nodes on which the job would delay a reservation.
func (s *scheduler) excludeReserved(set []uint64, job uint32, r request, passed int) {
	switch {
	case passed > 0:
		for n := range intersection(set, s.awaited) {
			if !s.beside(n, r, passed) {
				exclude(set, n)
			}
		}
	case s.booked != nil:
		for n := range members(set) {
			if !s.booked.holds(n, r, s.c.Now, lasting(s.c.Jobs.Limit[job])) {
				exclude(set, n)
			}
		}
	}
}
