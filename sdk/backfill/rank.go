package backfill

import "math"

// ranking says how early a node is used that has so much free: least first. The second
// word of the pair ends in the node's row.
type ranking func(n uint32, free room) pair

// ranks reports whether the order of the index is not the one in which nodes are used.
func (o *Options) ranks() bool { return o.Score != nil || o.Placement == LeastWaste }

// prefers reports whether a gate ranks the nodes for a job.
func (s *scheduler) prefers(job uint32) bool { return s.c.RanksFor(job) != nil }

// ranking goes by a gate's preference, and among equal nodes by the policy's own.
func (s *scheduler) ranking(job uint32, r request) ranking {
	own, ranks := s.ownRanking(job, r), s.c.RanksFor(job)
	if ranks == nil {
		return own
	}
	return func(n uint32, free room) pair {
		p := own(n, free)
		return pair{uint64(ranks[n])<<32 | s.shorten(p.first), p.second}
	}
}

// shorten returns the 32 most significant bits of the first word from ownRanking.
func (s *scheduler) shorten(key uint64) uint64 {
	switch {
	case s.o.Score != nil:
		bits := math.Float32bits(float32(int64(key ^ 1<<63)))
		return uint64(bits ^ (uint32(int32(bits)>>31) | 1<<31))
	case s.o.Placement == LeastWaste:
		return key
	}
	return key >> 32
}

func (s *scheduler) ownRanking(job uint32, r request) ranking {
	switch {
	case s.o.Score != nil:
		return func(n uint32, _ room) pair {
			return pair{descending(s.o.Score(s.c, job, n)), s.tie(n)}
		}
	case s.o.Placement == LeastWaste:
		return func(n uint32, free room) pair {
			left := free - r.need
			return pair{share(left.cpus(), s.c.Nodes.CPUs[n]) + share(left.memory(), s.c.Nodes.Memory[n]), s.tie(n)}
		}
	}
	return s.nodes.pair
}

func (s *scheduler) tie(n uint32) uint64 { return uint64(s.c.Nodes.Weight[n])<<32 | uint64(n) }

// descending maps the most to the least, negative numbers last.
func descending(n int64) uint64 { return ^(uint64(n) ^ 1<<63) }

// share is what part of the whole something is, in millionths.
func share(part, whole uint32) uint64 {
	if whole == 0 {
		return 0
	}
	return uint64(part) * 1_000_000 / uint64(whole)
}

// leastOf puts the first n in order to the front, and returns them.
func leastOf(pairs []pair, n uint32) []pair {
	if n == 1 {
		least := 0
		for i := range pairs {
			if pairs[i].less(pairs[least]) {
				least = i
			}
		}
		return pairs[least : least+1]
	}
	sorted, _ := sortPairs(pairs, make([]pair, len(pairs)))
	return sorted[:n]
}
