package eligible

import (
	"cmp"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core/scheduler/internal/order"
)

// Line is the eligible jobs in one order.
type Line = order.Line[Entry]

// lines holds the eligible jobs in the orders that policies use. Higher partition tiers come first in both.
type lines struct {
	byPriority Line
	byAge      Line // its entries have no Priority
	same       bool // both are known to have the same order

	// An unsorted line is built again. To a sorted one, Lines applies the moves.
	prioritySorted, ageSorted bool
	moves                     []Entry // the former entries of the records in block.moved

	sorter order.Sorter
}

// ByPriority compares entries by tier, priority and ID.
func (q *Queue) ByPriority(a, b Entry) int {
	if x, y := q.Groups.Kinds[a.Kind].Tier, q.Groups.Kinds[b.Kind].Tier; x != y {
		return cmp.Compare(y, x)
	}
	return cmp.Compare(uint64(^a.Priority)<<32|uint64(a.Record), uint64(^b.Priority)<<32|uint64(b.Record))
}

// ByAge compares entries by tier, submission time and ID.
func (q *Queue) ByAge(a, b Entry) int {
	kinds, list := q.Groups.Kinds, q.records.list
	return cmp.Or(cmp.Compare(kinds[b.Kind].Tier, kinds[a.Kind].Tier),
		cmp.Compare(list[a.Record].submitted, list[b.Record].submitted), cmp.Compare(a.Record, b.Record))
}

// Lines returns the eligible jobs in the orders of ByPriority and ByAge. The second is nil if it is the same as the first,
// and its entries have no Priority. Both are valid until the next call.
func (q *Queue) Lines() (byPriority, byAge Line) {
	l := &q.lines
	if !l.prioritySorted { // rare, so the buffers are not worth keeping
		defer func() { l.sorter = order.Sorter{} }()
	}
	q.reprice()
	if q.applyMoves(); !l.prioritySorted {
		q.sortLine(&l.byPriority, ^uint32(0), func(record uint32) uint32 { return ^q.Entries[record].Priority })
	}
	if !l.ageSorted {
		q.sortLine(&l.byAge, 0,
			func(record uint32) uint32 { return uint32(q.records.list[record].submitted) },
			func(record uint32) uint32 { return uint32(q.records.list[record].submitted>>32) ^ 1<<31 })
	}
	l.prioritySorted, l.ageSorted = true, true
	if l.same = l.same || sameOrder(l.byPriority, l.byAge); l.same {
		return l.byPriority, nil
	}
	return l.byPriority, l.byAge
}

// applyMoves updates each line one job at a time, unless sorting it is faster.
func (q *Queue) applyMoves() {
	l, regrouped := &q.lines, 0
	moves := slices.DeleteFunc(l.moves, func(old Entry) bool {
		b, bit := q.blockOf(old.Record)
		if b.moved &^= bit; regroups(old, q.Entries[old.Record]) {
			regrouped++
			return false
		}
		return old.Priority == q.Entries[old.Record].Priority
	})
	most := q.listed/32 + 8
	l.moves, l.prioritySorted = moves[:0], l.prioritySorted && len(moves) <= most
	l.ageSorted = l.ageSorted && regrouped <= most
	l.same = l.same && l.prioritySorted && l.ageSorted
	for _, old := range moves {
		var next, nextByAge Entry
		e := q.Entries[old.Record]
		if l.prioritySorted {
			next = move(&l.byPriority, old, e, q.ByPriority)
		}
		if e.Priority = 0; l.same || l.ageSorted && regroups(old, e) {
			nextByAge = move(&l.byAge, old, e, q.ByAge)
		}
		l.same = l.same && next.Record == nextByAge.Record && next.Kind == nextByAge.Kind
	}
}

// move replaces an entry, and returns the one behind the new entry.
func move(line *Line, old, e Entry, compare func(a, b Entry) int) (next Entry) {
	if old.Kind != 0 {
		line.Delete(old, compare)
	}
	if e.Kind != 0 {
		next = line.Insert(e, compare)
	}
	return next
}

// sortLine fills a line by tier, then by the keys from the last to the first, then by ID.
func (q *Queue) sortLine(line *Line, priorityMask uint32, keys ...func(record uint32) uint32) {
	s, kinds := &q.lines.sorter, q.Groups.Kinds
	s.Items = slices.Grow(s.Items[:0], q.listed)
	for _, e := range q.Entries {
		if e.Kind != 0 {
			s.Items = append(s.Items, order.Item{Number: e.Record})
		}
	}
	for _, key := range keys {
		s.By(key)
	}
	if slices.ContainsFunc(kinds[1:], func(k Kind) bool { return k.Tier != kinds[1].Tier }) {
		s.By(func(record uint32) uint32 { return ^kinds[q.Entries[record].Kind].Tier })
	}
	*line = (*line)[:0]
	for _, item := range s.Items {
		e := q.Entries[item.Number]
		e.Priority &= priorityMask
		line.Append(e)
	}
}

// sameOrder compares two lines of the same jobs.
func sameOrder(a, b Line) bool {
	var other []Entry
	for _, chunk := range a {
		for _, e := range chunk {
			if len(other) == 0 {
				other, b = b[0], b[1:]
			}
			if e.Record != other[0].Record {
				return false
			}
			other = other[1:]
		}
	}
	return true
}

// reprice applies the current age and fair-share factors to the entries that Update has not visited.
func (q *Queue) reprice() {
	as, now := &q.associations, q.Now.UnixNano()
	shifted := slices.Contains(as.shifted, true)
	for i := range q.blocks {
		b := &q.blocks[i]
		aged := b.aging <= now
		if aged {
			b.aging = math.MaxInt64
		} else if !shifted {
			continue
		}
		for at, owner := range q.owners[i*blockSize : min((i+1)*blockSize, len(q.owners))] {
			record := uint32(i*blockSize + at)
			if !aged && !as.shifted[owner] || q.Entries[record].Kind == 0 {
				continue
			}
			e, weight := q.Entries[record], q.records.list[record].weight
			e.Priority = q.Priorities.At(weight, as.all[owner].priority)
			if q.setEntry(record, e); aged {
				b.aging = min(b.aging, q.Priorities.AgesAt(weight))
			}
		}
	}
	clear(as.shifted)
}
