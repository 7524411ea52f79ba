package window

import (
	"cmp"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/order"
)

// dropped marks a job in selection.rows that Drop has removed.
const dropped = math.MaxUint32

// selection marks the jobs of the window, one share at a time. Each share reads a line only as far as it must.
type selection struct {
	queue  *eligible.Queue
	rows   []uint32         // by Entry.Record: 0 outside the window; once listed, 1 + the job's row, or dropped
	chosen []eligible.Entry // those that rows marks

	counts, totals, groups []uint32
	rounds                 []int
	turns                  []turn
	sorter                 order.Sorter
}

// filter has 1 for the kinds that take part in a share, and 0 for the others. Passes add these values instead of
// branching on them, which the processor cannot predict.
type filter []uint8

// grouping divides kinds into groups numbered below count. Without a function, it divides jobs by association.
type grouping struct {
	count int
	of    func(*eligible.Kind) uint32
}

// turn is a job with its position in its group.
type turn struct{ record, round uint32 }

func (s *selection) reset(q *eligible.Queue) {
	for _, e := range s.chosen {
		s.rows[e.Record] = 0
	}
	s.queue, s.rows, s.chosen = q, buffer.Resize(s.rows, len(q.Entries)), s.chosen[:0]
}

// add returns 1, or 0 if the job is selected already.
func (s *selection) add(record uint32) int {
	if s.rows[record] != 0 {
		return 0
	}
	s.rows[record], s.chosen = 1, append(s.chosen, s.queue.Entries[record])
	return 1
}

// sort puts the selected jobs in the order of eligible.Table.ByPriority.
func (s *selection) sort() {
	entries, kinds := s.queue.Entries, s.queue.Groups.Kinds
	s.sorter.Items = s.sorter.Items[:0]
	for _, e := range s.chosen {
		s.sorter.Items = append(s.sorter.Items, order.Item{Number: e.Record})
	}
	s.sorter.By(func(record uint32) uint32 { return record })
	s.sorter.By(func(record uint32) uint32 { return ^entries[record].Priority })
	s.sorter.By(func(record uint32) uint32 { return ^uint32(kinds[entries[record].Kind].Tier) })
	for i, item := range s.sorter.Items {
		s.chosen[i] = entries[item.Number]
	}
}

// first adds the first n jobs of a line that are still outside.
func (s *selection) first(line eligible.Line, n int) {
	for _, chunk := range line {
		for _, e := range chunk {
			if n <= 0 {
				return
			}
			n -= s.add(e.Record)
		}
	}
}

// newest adds the n most recently submitted jobs.
func (s *selection) newest(among filter, n int) {
	byID := s.queue.Entries
	for i := len(byID) - 1; i >= 0 && n > 0; i-- {
		if among[byID[i].Kind] != 0 {
			n -= s.add(uint32(i))
		}
	}
}

// rotate adds n other jobs out of a total at each turn, for policies that refuse jobs by rules of their own.
func (s *selection) rotate(line eligible.Line, among filter, total, turn, n int) {
	skip := turn % ((total + n - 1) / n) * n
	for _, chunk := range line {
		for _, e := range chunk {
			if skip > 0 {
				skip -= int(among[e.Kind])
			} else if among[e.Kind] != 0 {
				if n -= s.add(e.Record); n == 0 {
					return
				}
			}
		}
	}
}

// roundRobin adds up to n jobs: the first of every group, then the second of every group, and so on.
func (s *selection) roundRobin(line eligible.Line, among filter, by grouping, n int) {
	if n <= 0 {
		return
	}
	// The rounds before last have early jobs so far, which are fewer than n. No further job of another round is needed.
	last, early := uint32(len(s.chosen)+n), 0
	s.counts, s.rounds, s.turns = buffer.Zeroed(s.counts, by.count), buffer.Zeroed(s.rounds, int(last)), s.turns[:0]
	totals, counts, open := s.groupSizes(among, by), s.counts, 0
	for i := 0; i < len(line) && open < by.count; i++ {
		for _, e := range line[i] {
			group := e.Association
			if by.of != nil {
				group = s.groups[e.Kind]
			}
			round := counts[group]
			if round >= last*uint32(among[e.Kind]) {
				continue
			}
			if counts[group]++; s.rows[e.Record] == 0 {
				s.turns = append(s.turns, turn{e.Record, round})
				s.rounds[round]++
				for early++; early >= n; early -= s.rounds[last] {
					last--
				}
			}
		}
		for open < by.count && counts[open] >= min(last, totals[open]) {
			open++
		}
	}
	for _, t := range s.turns {
		if t.round < last {
			s.add(t.record)
		} else if t.round == last && early < n {
			early += s.add(t.record)
		}
	}
}

// groupSizes returns the most jobs that each group can have. It sets groups to the group of each kind.
func (s *selection) groupSizes(among filter, by grouping) []uint32 {
	if by.of == nil {
		return s.queue.JobsByAssociation()
	}
	g := &s.queue.Groups
	s.totals, s.groups = buffer.Zeroed(s.totals, by.count), buffer.Zeroed(s.groups, len(g.Kinds))
	for kind := range g.Kinds {
		if among[kind] != 0 {
			s.groups[kind] = by.of(&g.Kinds[kind])
			s.totals[s.groups[kind]] += g.Jobs[kind]
		}
	}
	return s.totals
}

// firstOfKinds appends the first job of each kind in a line.
func (s *selection) firstOfKinds(firsts []eligible.Entry, line eligible.Line) []eligible.Entry {
	s.counts = append(s.counts[:0], s.queue.Groups.Jobs...)
	unseen, left := s.counts, s.queue.Len()
	for i := 0; i < len(line) && left > 0; i++ {
		for _, e := range line[i] {
			if jobs := unseen[e.Kind]; jobs > 0 {
				firsts, left, unseen[e.Kind] = append(firsts, e), left-int(jobs), 0
			}
		}
	}
	return firsts
}

// least adds the first job with the lowest value in each group, for up to n groups.
func (s *selection) least(firsts []eligible.Entry, among filter, by grouping, value func(*eligible.Kind) uint32, n int) {
	s.counts = buffer.Zeroed(s.counts, by.count) // 1 + position in best
	kinds := s.queue.Groups.Kinds
	compare := func(a, b eligible.Entry) int { return cmp.Compare(value(&kinds[a.Kind]), value(&kinds[b.Kind])) }
	var best []eligible.Entry
	for _, e := range firsts {
		if among[e.Kind] == 0 {
			continue
		}
		if at := &s.counts[by.of(&kinds[e.Kind])]; *at == 0 {
			best = append(best, e)
			*at = uint32(len(best))
		} else if compare(e, best[*at-1]) < 0 {
			best[*at-1] = e
		}
	}
	slices.SortStableFunc(best, compare)
	s.first(eligible.Line{best}, n)
}
