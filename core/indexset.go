package core

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/internal/quoting"
)

// IndexSet is a set of array indices, stored as sorted, non-adjacent ranges, so "0-99999" takes one range.
// The zero value is empty. Its methods never modify ranges in place, so versions of a record can share a set.
type IndexSet struct {
	ranges []IndexRange
	count  uint32 // of indices
}

// IndexRange is the indices First, First+Step, … up to Last.
type IndexRange struct {
	First uint32
	Last  uint32
	Step  uint32 // at least 1
}

func (r IndexRange) len() uint32 { return (r.Last-r.First)/r.Step + 1 }

// NewIndexSet returns the set of the ranges, which must be in order and disjoint.
func NewIndexSet(ranges []IndexRange) (IndexSet, error) {
	for i, r := range ranges {
		if r.Step == 0 || r.Last > maxArrayIndex || r.Last < r.First || (r.Last-r.First)%r.Step != 0 {
			return IndexSet{}, Refuse(Invalid, "index_range_invalid", r.First, r.Last, r.Step)
		}
		if i > 0 && r.First <= ranges[i-1].Last {
			return IndexSet{}, Refuse(Invalid, "index_ranges_unordered", r.First)
		}
	}
	return indexSetOf(ranges), nil
}

func indexSetOf(ranges []IndexRange) IndexSet {
	s := IndexSet{ranges: ranges}
	for _, r := range ranges {
		s.count += r.len()
	}
	return s
}

// Ranges returns the set's ranges in order. They are shared: do not change them.
func (s IndexSet) Ranges() []IndexRange { return s.ranges }

// Empty reports whether the set has no index.
func (s IndexSet) Empty() bool { return len(s.ranges) == 0 }

// Len returns the number of indices.
func (s IndexSet) Len() uint32 { return s.count }

// First returns the lowest index; the set must not be empty.
func (s IndexSet) First() uint32 { return s.ranges[0].First }

// Contains reports whether index is in the set.
func (s IndexSet) Contains(index uint32) bool {
	_, found := s.find(index)
	return found
}

// find returns the position of the range that has an index.
func (s IndexSet) find(index uint32) (at int, found bool) {
	at, _ = slices.BinarySearchFunc(s.ranges, index, func(r IndexRange, index uint32) int { return cmp.Compare(r.Last, index) })
	return at, at < len(s.ranges) && index >= s.ranges[at].First && (index-s.ranges[at].First)%s.ranges[at].Step == 0
}

// All yields each index in order.
func (s IndexSet) All() iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for _, r := range s.ranges {
			for index := uint64(r.First); index <= uint64(r.Last); index += uint64(r.Step) {
				if !yield(uint32(index)) {
					return
				}
			}
		}
	}
}

// Without returns the set without one index. Removing the first index of a range is cheap regardless of how
// many ranges follow, which keeps array starts fast.
func (s IndexSet) Without(index uint32) IndexSet {
	at, found := s.find(index)
	if !found {
		return s
	}
	r := s.ranges[at]
	if at == 0 && r.First == r.Last {
		return IndexSet{s.ranges[1:], s.count - 1}
	}
	var rest []IndexRange
	if index > r.First {
		rest = append(rest, IndexRange{First: r.First, Last: index - r.Step, Step: r.Step})
	}
	if index < r.Last {
		rest = append(rest, IndexRange{First: index + r.Step, Last: r.Last, Step: r.Step})
	}
	return IndexSet{slices.Concat(s.ranges[:at], rest, s.ranges[at+1:]), s.count - 1}
}

// String returns the set in the syntax of sbatch --array: "1,3,5-9,10-20:2".
func (s IndexSet) String() string {
	var b strings.Builder
	for i, r := range s.ranges {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strconv.FormatUint(uint64(r.First), 10))
		if r.First == r.Last {
			continue
		}
		fmt.Fprintf(&b, "-%d", r.Last)
		if r.Step > 1 {
			fmt.Fprintf(&b, ":%d", r.Step)
		}
	}
	return b.String()
}

// MarshalText writes the set as String does.
func (s IndexSet) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads a set as ParseArray does, without a %limit.
func (s *IndexSet) UnmarshalText(text []byte) error {
	spec, err := ParseArray(string(text))
	if err != nil {
		return err
	}
	*s = spec.Indices
	return nil
}

// The limits of one array. The ranges are copied whenever one shrinks, so their number is kept small; a
// description, at most 4 KiB, cannot hold more.
const (
	MaxArrayElements = 100_000
	MaxArrayRanges   = 2048

	maxArrayIndex = 1<<31 - 1
)

// ParseArray reads the value of sbatch --array: "0-15", "1,3,5-7", "0-15:4", "0-99%10", "[0-4]".
func ParseArray(text string) (*ArraySpec, error) {
	bad := func(what string) error {
		return Refuse(Invalid, "array_invalid", text, what)
	}
	list, limit, limited := strings.Cut(text, "%")
	spec := &ArraySpec{Description: text}
	if len(list) > 1 && list[0] == '[' && list[len(list)-1] == ']' {
		list = list[1 : len(list)-1]
	}
	if limited {
		n, err := strconv.ParseUint(limit, 10, 32)
		if err != nil || n == 0 {
			return nil, bad("the limit after % must be a positive number")
		}
		spec.MaxAtOnce = uint32(n)
	}
	var ranges []IndexRange
	total := uint64(0)
	for item := range strings.SplitSeq(list, ",") {
		r, err := parseIndexRange(item)
		if err != nil {
			return nil, bad(err.Error())
		}
		if len(ranges) > 0 && r.First <= ranges[len(ranges)-1].Last {
			return nil, bad("indices must be in ascending order")
		}
		ranges = append(ranges, r)
		if total += uint64(r.len()); total > MaxArrayElements {
			return nil, bad(fmt.Sprintf("more than %d elements", MaxArrayElements))
		}
		if len(ranges) > MaxArrayRanges {
			return nil, bad(fmt.Sprintf("more than %d ranges", MaxArrayRanges))
		}
	}
	spec.Indices = indexSetOf(ranges)
	return spec, nil
}

func parseIndexRange(item string) (IndexRange, error) {
	span, stepText, stepped := strings.Cut(item, ":")
	firstText, lastText, ranged := strings.Cut(span, "-")
	first, err := strconv.ParseUint(firstText, 10, 31)
	if err != nil {
		return IndexRange{}, fmt.Errorf("invalid index %.40q", quoting.Stable(item))
	}
	r := IndexRange{First: uint32(first), Last: uint32(first), Step: 1}
	if ranged {
		last, err := strconv.ParseUint(lastText, 10, 31)
		if err != nil || uint32(last) < r.First {
			return IndexRange{}, fmt.Errorf("invalid range %.40q", quoting.Stable(item))
		}
		r.Last = uint32(last)
	}
	if stepped {
		step, err := strconv.ParseUint(stepText, 10, 31)
		if err != nil || step == 0 || !ranged {
			return IndexRange{}, fmt.Errorf("invalid step in %.40q", quoting.Stable(item))
		}
		r.Step = uint32(step)
		r.Last = r.First + (r.Last-r.First)/r.Step*r.Step
	}
	if r.First == r.Last {
		r.Step = 1
	}
	return r, nil
}

// FoldNumbers joins each run of consecutive numbers, as in 0-3 and 8. It keeps their order.
func FoldNumbers(numbers []uint32) (ranges []string) {
	for i := 0; i < len(numbers); i++ {
		first, text := i, fmt.Sprint(numbers[i])
		for i+1 < len(numbers) && numbers[i+1] == numbers[i]+1 {
			i++
		}
		if i > first {
			text += fmt.Sprint("-", numbers[i])
		}
		ranges = append(ranges, text)
	}
	return ranges
}
