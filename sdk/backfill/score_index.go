package backfill

import (
	"math"

	"github.com/rowelhq/rowel/sdk/cycle"
)

// scoreIndex finds the best nodes of a set by Options.NodeScore without visiting each.
type scoreIndex struct {
	c                 *cycle.Cycle
	score             func(c *cycle.Cycle, node uint32) int64
	high, low, weight *bitSlices // the sort key; least first
	tied              []uint64   // reused by best
}

func newScoreIndex(c *cycle.Cycle, score func(c *cycle.Cycle, node uint32) int64) *scoreIndex {
	x := &scoreIndex{c: c, score: score, weight: newBitSlices(c.Nodes.Weight)}
	high, low := make([]uint32, c.Nodes.Len()), make([]uint32, c.Nodes.Len())
	for n := range high {
		high[n], low[n] = x.key(uint32(n))
	}
	x.high, x.low = newWideBitSlices(high, 32), newWideBitSlices(low, 32)
	return x
}

// key is the negated score, offset to be unsigned.
func (x *scoreIndex) key(n uint32) (high, low uint32) {
	key := uint64(-max(x.score(x.c, n), -math.MaxInt64)) ^ 1<<63
	return uint32(key >> 32), uint32(key)
}

func (x *scoreIndex) update(n uint32) {
	high, low := x.key(n)
	x.high.set(n, high)
	x.low.set(n, low)
}

// best moves the best nodes from a set, which must have enough, to a list until that has count.
func (x *scoreIndex) best(set []uint64, count int, list []uint32) []uint32 {
	for {
		x.tied = append(x.tied[:0], set...)
		x.high.keepLeast(x.tied)
		x.low.keepLeast(x.tied)
		x.weight.keepLeast(x.tied)
		for n := range members(x.tied) {
			exclude(set, n)
			if list = append(list, n); len(list) == count {
				return list
			}
		}
	}
}

// limitedScore is the policy's Score, and what is left of its ScoreLimit.
type limitedScore struct {
	score func(c *cycle.Cycle, job, node uint32) int64
	left  int
}

// bestScored returns the best nodes of a set, which must have enough. It overwrites the set and s.picked.
func (s *scheduler) bestScored(job uint32, set []uint64, count uint32) []uint32 {
	best := s.picked[:0]
	if s.limited.score == nil || s.limited.left <= 0 {
		if s.selector.scores == nil {
			s.selector.scores = newScoreIndex(s.c, s.o.NodeScore)
		}
		return s.selector.scores.best(set, int(count), best)
	}
	s.ranked = s.ranked[:0]
	for n := range members(set) {
		s.ranked = append(s.ranked, pair{descending(s.limited.score(s.c, job, n)), s.tie(n)})
	}
	s.limited.left -= len(s.ranked)
	for _, at := range leastOf(s.ranked, count) {
		best = append(best, uint32(at.second))
	}
	return best
}
