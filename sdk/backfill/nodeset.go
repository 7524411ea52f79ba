package backfill

import (
	"iter"
	"math/bits"
	"slices"
)

func has(set []uint64, n uint32) bool { return set[n/64]>>(n%64)&1 != 0 }
func include(set []uint64, n uint32)  { set[n/64] |= 1 << (n % 64) }
func exclude(set []uint64, n uint32)  { set[n/64] &^= 1 << (n % 64) }

func setOf(nodes []uint32, words int) []uint64 {
	set := make([]uint64, words)
	for _, n := range nodes {
		include(set, n)
	}
	return set
}

// without returns a copy of set without the nodes of other, which may be nil.
func without(set, other []uint64) []uint64 {
	set = slices.Clone(set)
	for i, word := range other {
		set[i] &^= word
	}
	return set
}

func sizeOf(set []uint64) (size uint32) {
	for _, word := range set {
		size += uint32(bits.OnesCount64(word))
	}
	return size
}

// intersection yields the nodes that are in both sets.
func intersection(a, b []uint64) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for i, word := range a {
			for word &= b[i]; word != 0; word &= word - 1 {
				if !yield(uint32(i*64 + bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}

func members(set []uint64) iter.Seq[uint32] { return intersection(set, set) }

func subset(set, of []uint64) bool {
	for i, word := range set {
		if word&^of[i] != 0 {
			return false
		}
	}
	return true
}

// unite adds the nodes of other to set.
func unite(set, other []uint64) {
	for i, word := range other {
		set[i] |= word
	}
}
