package eligible

import (
	"cmp"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core/cluster"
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

	repriced int64 // when, in Unix nanoseconds
	sorter   order.Sorter
}

// ByPriority compares entries by tier, priority and ID.
func (t *Table) ByPriority(a, b Entry) int {
	if x, y := t.Groups.Kinds[a.Kind].Tier, t.Groups.Kinds[b.Kind].Tier; x != y {
		return cmp.Compare(y, x)
	}
	return cmp.Compare(uint64(^a.Priority)<<32|uint64(a.Record), uint64(^b.Priority)<<32|uint64(b.Record))
}

// ByAge compares entries by tier, submission time and ID.
func (t *Table) ByAge(a, b Entry) int {
	kinds, list := t.Groups.Kinds, t.records.list
	return cmp.Or(cmp.Compare(kinds[b.Kind].Tier, kinds[a.Kind].Tier),
		cmp.Compare(list[a.Record].submitted, list[b.Record].submitted), cmp.Compare(a.Record, b.Record))
}

// Lines returns the eligible jobs in the orders of ByPriority and ByAge. The second is nil if it is the same as the first,
// and its entries have no Priority. Both are valid until the next call.
func (t *Table) Lines() (byPriority, byAge Line) {
	l := &t.lines
	if !l.prioritySorted { // rare, so the buffers are not worth keeping
		defer func() { l.sorter = order.Sorter{} }()
	}
	t.reprice()
	t.applyMoves()
	if !l.prioritySorted {
		t.sortLine(&l.byPriority, ^uint32(0), func(record uint32) uint32 { return ^t.Entries[record].Priority })
	}
	if !l.ageSorted {
		t.sortLine(&l.byAge, 0,
			func(record uint32) uint32 { return uint32(t.records.list[record].submitted) },
			func(record uint32) uint32 { return uint32(t.records.list[record].submitted>>32) ^ 1<<31 })
	}
	l.prioritySorted, l.ageSorted = true, true
	l.same = l.same || sameOrder(l.byPriority, l.byAge)
	if l.same {
		return l.byPriority, nil
	}
	return l.byPriority, l.byAge
}

// applyMoves updates each line one job at a time, unless sorting it is faster.
func (t *Table) applyMoves() {
	l, regrouped := &t.lines, 0
	moves := slices.DeleteFunc(l.moves, func(old Entry) bool {
		b, bit := t.records.blockOf(old.Record)
		b.moved &^= bit
		if regroups(old, t.Entries[old.Record]) {
			regrouped++
			return false
		}
		return old.Priority == t.Entries[old.Record].Priority
	})
	most := t.listed/32 + 8
	l.moves = moves[:0]
	l.prioritySorted = l.prioritySorted && len(moves) <= most
	l.ageSorted = l.ageSorted && regrouped <= most
	l.same = l.same && l.prioritySorted && l.ageSorted
	for _, old := range moves {
		var next, nextByAge Entry
		e := t.Entries[old.Record]
		if l.prioritySorted {
			next = move(&l.byPriority, old, e, t.ByPriority)
		}
		e.Priority = 0
		if l.same || (l.ageSorted && regroups(old, e)) {
			nextByAge = move(&l.byAge, old, e, t.ByAge)
		}
		l.same = l.same && next.Record == nextByAge.Record && next.Kind == nextByAge.Kind
	}
}

// resubmitted notes that the job of a record has another submission time, by which byAge may hold it.
func (t *Table) resubmitted(record uint32) {
	if b, bit := t.records.blockOf(record); t.Entries[record].Kind != 0 || b.moved&bit != 0 {
		t.lines.ageSorted = false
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
func (t *Table) sortLine(line *Line, priorityMask uint32, keys ...func(record uint32) uint32) {
	s, kinds := &t.lines.sorter, t.Groups.Kinds
	s.Items = slices.Grow(s.Items[:0], t.listed)
	for _, e := range t.Entries {
		if e.Kind != 0 {
			s.Items = append(s.Items, order.Item{Number: e.Record})
		}
	}
	for _, key := range keys {
		s.By(key)
	}
	if slices.ContainsFunc(kinds[1:], func(k Kind) bool { return k.Tier != kinds[1].Tier }) {
		s.By(func(record uint32) uint32 { return ^kinds[t.Entries[record].Kind].Tier })
	}
	*line = (*line)[:0]
	for _, item := range s.Items {
		e := t.Entries[item.Number]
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

// reweigh applies the priorities of another Site.
func (t *Table) reweigh() {
	t.Unchanged = false
	for i := range t.records.list {
		if r := &t.records.list[i]; r.starts > 0 && r.cohort != nil {
			r.weight = t.weightOf(r)
		}
	}
	for i := range t.records.blocks {
		t.records.blocks[i].aging = 0
	}
}

// weightOf returns the weight of a ready job in the partition of its entry.
func (t *Table) weightOf(r *record) cluster.Weight {
	return t.Priorities.WeighIn(r.job, cmp.Or(r.cohort.request.Spec, r.job.Spec).Partition)
}

// reprice applies the current age and fair-share factors to the entries that Update has not visited.
func (t *Table) reprice() {
	as, now := &t.associations, t.now.UnixNano()
	shifted := slices.Contains(as.shifted, true)
	// If calls are so far apart that several age factors of a block rise between them, finding out when is wasted.
	sparse := now-t.lines.repriced > int64(t.Priorities.AgeStep())/(blockSize/4)
	t.lines.repriced = now
	for i := range t.records.blocks {
		b := &t.records.blocks[i]
		aged := b.aging <= now
		if aged {
			b.aging = math.MaxInt64
		} else if !shifted {
			continue
		}
		for at, owner := range t.records.owners[i*blockSize : min((i+1)*blockSize, len(t.records.owners))] {
			record := uint32(i*blockSize + at)
			if (!aged && !as.shifted[owner]) || t.Entries[record].Kind == 0 {
				continue
			}
			e, weight := t.Entries[record], t.records.list[record].weight
			e.Priority = t.Priorities.At(weight, as.all[owner].priority)
			t.setEntry(record, e)
			if aged && sparse && t.Priorities.StillAges(weight) {
				b.aging = now + 1
			} else if aged {
				b.aging = min(b.aging, t.Priorities.AgesAt(weight))
			}
		}
	}
	clear(as.shifted)
}
