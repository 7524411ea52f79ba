package eligible

import (
	"slices"

	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// storedUsage keeps between cycles what the state counts of each limit. A count that has changed has a new record, so one
// pass over the records replaces a search for each limit.
type storedUsage struct {
	records, spare []*state.Usage
	values         []storedValue // by number of the limit
	numbers        map[cluster.Count][]uint32
	followed       bool // records is that of the view that the values are from
}

type storedValue struct {
	used          uint64
	known, listed bool // listed: in numbers
}

// forget is for new numbers of the limits.
func (s *storedUsage) forget() { *s = storedUsage{} }

// follow forgets the values that differ in a source.
func (s *storedUsage) follow(source Source) {
	view, tracked := source.(*state.View)
	if !tracked || len(s.values) == 0 {
		s.forget()
		return
	}
	before := s.records
	after := slices.AppendSeq(s.spare[:0], view.Usage())
	s.records, s.spare = after, before
	if !s.followed { // the values are of a view whose records were not read
		s.followed = true
		for i := range s.values {
			s.values[i].known = false
		}
		return
	}
	for len(before) > 0 && len(after) > 0 && before[len(before)-1] == after[len(after)-1] {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	s.forgetDiffering(before, after)
	s.forgetDiffering(after, before)
}

// forgetDiffering forgets the values of the records that the other list does not have at the same position.
func (s *storedUsage) forgetDiffering(records, other []*state.Usage) {
	for i, record := range records {
		if i < len(other) && other[i] == record {
			continue
		}
		for _, number := range s.numbers[record.Count] {
			s.values[number].known = false
		}
	}
}

// used is Source.Used.
func (s *storedUsage) used(source Source, limit *cluster.Limit) uint64 {
	for int(limit.Number) >= len(s.values) {
		s.values = append(s.values, storedValue{})
	}
	value := &s.values[limit.Number]
	if !value.listed {
		if s.numbers == nil {
			s.numbers = map[cluster.Count][]uint32{}
		}
		s.numbers[limit.Count] = append(s.numbers[limit.Count], limit.Number)
		value.listed = true
	}
	if !value.known {
		value.used, value.known = source.Used(&limit.Count), true
	}
	return value.used
}
