package backfill

import (
	"math/bits"
	"slices"
)

// bitSlices is a bit-sliced index of one number per node: it compares 64 nodes with a threshold at a time.
type bitSlices struct {
	values []uint32
	width  int      // bits per value
	planes []uint64 // by word of a node set, then by bit

	first   uint32 // the initial value of node 0
	varying uint32 // the bits in which any value has differed from it
}

func newBitSlices(values []uint32) *bitSlices {
	return newWideBitSlices(values, bits.Len32(slices.Max(values)))
}

func newWideBitSlices(values []uint32, width int) *bitSlices {
	b := &bitSlices{values: make([]uint32, len(values)), width: width, first: values[0]}
	b.planes = make([]uint64, (len(values)+63)/64*b.width)
	for n, value := range values {
		b.set(uint32(n), value)
	}
	return b
}

// set changes a node's value, which must fit the width.
func (b *bitSlices) set(n, value uint32) {
	planes, node := b.planes[int(n/64)*b.width:], uint64(1)<<(n%64)
	for differ := b.values[n] ^ value; differ != 0; differ &= differ - 1 {
		planes[bits.TrailingZeros32(differ)] ^= node
	}
	b.values[n] = value
	b.varying |= value ^ b.first
}

// keepAtLeast removes from a set the nodes whose value is below the threshold.
func (b *bitSlices) keepAtLeast(set []uint64, threshold uint32) {
	planes, width, lowest := b.planes, b.width, bits.TrailingZeros32(threshold)
	if bits.Len32(threshold) > width {
		clear(set)
		return
	}
	for i, equal := range set {
		greater := uint64(0)
		for bit := width - 1; bit >= lowest && equal != 0; bit-- {
			if plane := planes[i*width+bit]; threshold>>(bit&31)&1 != 0 {
				equal &= plane
			} else {
				greater, equal = greater|equal&plane, equal&^plane
			}
		}
		set[i] = greater | equal
	}
}

// keepLeast removes from a set all but the nodes with its lowest value.
func (b *bitSlices) keepLeast(set []uint64) {
	planes, width := b.planes, b.width
	for left := b.varying; left != 0; {
		bit, first := bits.Len32(left)-1, 0
		left &^= 1 << bit
		for first < len(set) && set[first]&^planes[first*width+bit] == 0 {
			first++
		}
		if first == len(set) {
			continue
		}
		clear(set[:first])
		set, planes = set[first:], planes[first*width:]
		for i := range set {
			set[i] &^= planes[i*width+bit]
		}
		for set[len(set)-1] == 0 {
			set = set[:len(set)-1]
		}
	}
}
