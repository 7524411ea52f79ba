package core

import (
	"cmp"
	"slices"
)

// The state stores the ranges that these functions return, so a change of their form needs a feature level.

// FoldIndices returns the set of some indices, which it sorts. Three or more at equal distances become one range.
func FoldIndices(indices []uint32) IndexSet {
	slices.Sort(indices)
	var ranges []IndexRange
	for rest := slices.Compact(indices); len(rest) > 0; {
		r := leadingRange(rest)
		ranges, rest = append(ranges, r), rest[r.len():]
	}
	return indexSetOf(ranges)
}

// leadingRange returns the range with which some distinct, sorted indices begin.
func leadingRange(indices []uint32) IndexRange {
	r := IndexRange{First: indices[0], Last: indices[0], Step: 1}
	if len(indices) == 1 {
		return r
	}
	step, n := indices[1]-indices[0], 2
	for n < len(indices) && indices[n]-indices[n-1] == step {
		n++
	}
	if step == 1 || n > 2 {
		r.Last, r.Step = indices[n-1], step
	}
	return r
}

// Union returns the indices that are in either set.
func (s IndexSet) Union(other IndexSet) IndexSet {
	switch {
	case other.Empty():
		return s
	case s.Empty():
		return other
	case other.Len() == 1:
		return s.with(other.First())
	}
	return FoldIndices(slices.AppendSeq(slices.Collect(s.All()), other.All()))
}

// with adds one index. Its time depends on the number of ranges, not on that of the indices.
func (s IndexSet) with(index uint32) IndexSet {
	at, found := s.find(index)
	if found {
		return s
	}
	before, after := slices.Clone(s.ranges[:at]), s.ranges[at:]
	middle := []IndexRange{{First: index, Last: index, Step: 1}}
	if len(after) > 0 && after[0].First < index { // it lies between two steps of that range
		low, _ := after[0].clip(0, index)
		high, _ := after[0].clip(index, maxArrayIndex)
		middle, after = []IndexRange{low, middle[0], high}, after[1:]
	}
	if len(after) > 0 {
		middle, after = append(middle, after[0]), after[1:]
	}
	for _, r := range middle {
		before = appendRange(before, r)
	}
	return IndexSet{append(before, after...), s.count + 1}
}

// appendRange joins a range with the last one if both are without gaps, and adjacent.
func appendRange(ranges []IndexRange, r IndexRange) []IndexRange {
	if n := len(ranges); n > 0 && ranges[n-1].Step == 1 && r.Step == 1 && ranges[n-1].Last+1 == r.First {
		ranges[n-1].Last = r.Last
		return ranges
	}
	return append(ranges, r)
}

// clip returns the part of a range from low to high, and false if that is empty.
func (r IndexRange) clip(low, high uint32) (IndexRange, bool) {
	first, last := uint64(r.First), uint64(min(r.Last, high))
	if step := uint64(r.Step); low > r.First {
		first += (uint64(low-r.First) + step - 1) / step * step
	}
	if first > last {
		return IndexRange{}, false
	}
	r.First = uint32(first)
	r.Last = r.First + (uint32(last)-r.First)/r.Step*r.Step
	if r.First == r.Last {
		r.Step = 1
	}
	return r, true
}

// Minus returns the indices that are not in the other set.
func (s IndexSet) Minus(other IndexSet) IndexSet {
	switch shared := s.Intersect(other); shared.Len() {
	case 0:
		return s
	case s.Len():
		return IndexSet{}
	case 1:
		return s.Without(shared.First())
	default:
		return FoldIndices(slices.DeleteFunc(slices.Collect(s.All()), shared.Contains))
	}
}

// Intersect returns the indices that are in both sets.
func (s IndexSet) Intersect(other IndexSet) IndexSet {
	if len(s.ranges) > len(other.ranges) {
		s, other = other, s
	}
	var shared []IndexRange
	for _, r := range s.ranges {
		at, _ := slices.BinarySearchFunc(other.ranges, r.First, func(o IndexRange, first uint32) int {
			return cmp.Compare(o.Last, first)
		})
		for ; at < len(other.ranges) && other.ranges[at].First <= r.Last; at++ {
			shared = appendShared(shared, r, other.ranges[at])
		}
	}
	return indexSetOf(shared)
}

// appendShared appends the indices that two ranges have in common.
func appendShared(ranges []IndexRange, a, b IndexRange) []IndexRange {
	if a.Step < b.Step {
		a, b = b, a
	}
	a, overlaps := a.clip(b.First, b.Last)
	if !overlaps {
		return ranges
	}
	inB := func(index uint32) bool { return (index-b.First)%b.Step == 0 }
	if a.Step%b.Step == 0 { // all or none
		if inB(a.First) {
			ranges = appendRange(ranges, a)
		}
		return ranges
	}
	for index := range indexSetOf([]IndexRange{a}).All() {
		if inB(index) {
			ranges = appendRange(ranges, IndexRange{First: index, Last: index, Step: 1})
		}
	}
	return ranges
}

// Between returns the indices from low to high.
func (s IndexSet) Between(low, high uint32) IndexSet {
	high = min(high, maxArrayIndex)
	if low > high {
		return IndexSet{}
	}
	return s.Intersect(indexSetOf([]IndexRange{{First: low, Last: high, Step: 1}}))
}
