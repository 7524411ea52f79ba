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
