package window

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// selection marks the jobs of the window, one share at a time.
type selection struct {
	rows    []uint32 // by Entry.Record: 0 outside the window; once listed, 1 + the job's row
	size    int
	fitting []eligible.Entry // the jobs that fit now, by priority
	counts  []uint32
	rounds  []int
}

// grouping divides entries into groups numbered below count.
type grouping struct {
	count int
	of    func(*eligible.Entry) uint32
}

// add returns 1, or 0 if the job is selected already.
func (s *selection) add(e *eligible.Entry) int {
	if s.rows[e.Record] != 0 {
		return 0
	}
	s.rows[e.Record] = 1
	s.size++
	return 1
}

// first adds the first n jobs of a line that are still outside.
func (s *selection) first(line []eligible.Entry, n int) {
	for i := 0; i < len(line) && n > 0; i++ {
		n -= s.add(&line[i])
	}
}

// newest adds the n most recently submitted jobs that fit.
func (s *selection) newest(byID []eligible.Entry, n int) {
	for i := len(byID) - 1; i >= 0 && n > 0; i-- {
		if byID[i].Fits {
			n -= s.add(&byID[i])
		}
	}
}

// rotate adds n other fitting jobs at each turn, for policies that refuse jobs by rules of their own.
func (s *selection) rotate(turn, n int) {
	turns := (len(s.fitting) + n - 1) / n
	s.first(s.fitting[turn%turns*n:], n)
}

// roundRobin adds up to n jobs: the first of every group, then the second of every group, and so on.
func (s *selection) roundRobin(line []eligible.Entry, by grouping, n int) {
	if n <= 0 {
		return
	}
	s.counts, s.rounds = buffer.Zeroed(s.counts, by.count), buffer.Zeroed(s.rounds, s.size+n)
	for i := range line {
		round := &s.counts[by.of(&line[i])]
		if int(*round) < len(s.rounds) && s.rows[line[i].Record] == 0 {
			s.rounds[*round]++
		}
		*round++
	}
	complete, rest := uint32(0), n
	for ; int(complete) < len(s.rounds) && s.rounds[complete] <= rest; complete++ {
		rest -= s.rounds[complete]
	}
	clear(s.counts)
	for i, end := 0, s.size+n; i < len(line) && s.size < end; i++ {
		round := &s.counts[by.of(&line[i])]
		if *round < complete {
			s.add(&line[i])
		} else if *round == complete && rest > 0 {
			rest -= s.add(&line[i])
		}
		*round++
	}
}

// least adds the fitting job with the lowest value in each group, for up to n groups.
func (s *selection) least(by grouping, value func(*eligible.Entry) uint32, n int) {
	s.counts = buffer.Zeroed(s.counts, by.count) // 1 + position in best
	var best []eligible.Entry
	for i := range s.fitting {
		e := &s.fitting[i]
		if at := &s.counts[by.of(e)]; *at == 0 {
			best = append(best, *e)
			*at = uint32(len(best))
		} else if value(e) < value(&best[*at-1]) {
			best[*at-1] = *e
		}
	}
	slices.SortStableFunc(best, func(a, b eligible.Entry) int { return cmp.Compare(value(&a), value(&b)) })
	s.first(best, n)
}
