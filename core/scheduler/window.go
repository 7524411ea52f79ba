package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// window selects the jobs that a policy sees when the queue is longer than Config.MaxJobs.
// docs/plugins/policies.md describes the shares; overtake.go keeps them from changing the order of starts.
type window struct {
	rows    []uint32 // by position in judgements.list: 1 + the job's row in the picture; 0: outside
	size    int
	partial bool // some eligible jobs are outside
	turn    int  // position of the rotating share
	turned  time.Time

	fitting []entry // the jobs that fit now, by priority
	counts  []uint32
	rounds  []int
}

// grouping divides entries into groups numbered below count.
type grouping struct {
	count int
	of    func(*entry) uint32
}

// selectWindow fills p.jobs, in priority order.
func (p *picture) selectWindow(maxJobs int) {
	w, q := &p.window, &p.queue
	w.rows, w.size, w.partial = zeroed(w.rows, len(p.judged.list)), 0, len(q.byID) > maxJobs
	p.vacancy.reset()
	if w.partial {
		fitting := 0
		for i := range q.byID {
			if q.byID[i].fits = p.fits(&q.byID[i]); q.byID[i].fits {
				fitting++
			}
		}
		w.fitting = slices.Grow(w.fitting[:0], fitting)
	}
	q.sortByPriority()
	if w.partial {
		p.shareWindow(maxJobs)
	}
	w.first(q.byPriority, maxJobs-w.size)
	p.listJobs()
}

func (p *picture) shareWindow(maxJobs int) {
	w, q := &p.window, &p.queue
	bySet := grouping{len(p.shapes.sizes), func(e *entry) uint32 { return e.set }}
	w.first(q.byPriority, maxJobs/4)
	p.addHeads(q.byPriority)
	if oldest := maxJobs / 8; oldest > 0 {
		q.sortByAge(p.judged.list)
		p.addHeads(q.byAge)
		w.roundRobin(q.byAge, bySet, min(oldest, maxJobs-w.size))
	}
	p.addPromised(min(maxJobs/4, maxJobs-w.size))

	for i := range q.byPriority {
		if q.byPriority[i].fits {
			w.fitting = append(w.fitting, q.byPriority[i])
		}
	}
	byUser := grouping{len(p.kin.all), func(e *entry) uint32 { return e.kin }}
	byFootprint := grouping{len(p.vacancy.footprints), func(e *entry) uint32 { return e.footprint }}
	byBucket := grouping{len(p.vacancy.buckets), func(e *entry) uint32 { return e.bucket }}
	// A job backfills by ending before a reservation or by fitting beside it. So if any job
	// can, the shortest of a node set or the smallest of a footprint can.
	shares := []func(n int){
		func(n int) { w.least(bySet, func(e *entry) uint32 { return e.limit }, n) },
		func(n int) { w.least(byFootprint, func(e *entry) uint32 { return e.memory }, n) },
		func(n int) { w.roundRobin(w.fitting, byUser, n) },
		func(n int) { w.roundRobin(w.fitting, byBucket, n) },
		w.rotate,
		func(n int) { w.newest(q.byID, n/4) },
		func(n int) { w.roundRobin(w.fitting, bySet, n) },
	}
	for i, share := range shares {
		if left, parts := maxJobs-w.size, len(shares)-i; left > 0 && len(w.fitting) > 0 {
			share((left + parts - 1) / parts)
		}
	}
}

// addHeads adds, for every node, the first job that may use it and the first such job that fits now.
// They are added even to a full window, because deferOvertakers lets no job pass them unseen.
func (p *picture) addHeads(line []entry) {
	for _, fitting := range []bool{false, true} {
		claimed, seen := make(nodeSet, p.shapes.words), make([]bool, len(p.shapes.sizes))
		for i := range line {
			if e := &line[i]; !seen[e.set] && (e.fits || !fitting) {
				seen[e.set] = true
				if claimed.add(p.shapes.rows(e.set)) {
					p.window.add(e)
				}
			}
		}
	}
}

// addPromised adds up to n jobs that hold a backfill reservation.
func (p *picture) addPromised(n int) {
	for i := 0; i < len(p.promises.told) && n > 0; i++ {
		id := p.promises.told[i].Job
		at, found := slices.BinarySearchFunc(p.queue.byID, id, func(e entry, id core.JobID) int {
			return cmp.Compare(p.judged.list[e.at].id, id)
		})
		if found {
			n -= p.window.add(&p.queue.byID[at])
		}
	}
}

// add returns 1, or 0 if the window has the job already. listJobs assigns the rows.
func (w *window) add(e *entry) int {
	if w.rows[e.at] != 0 {
		return 0
	}
	w.rows[e.at] = 1
	w.size++
	return 1
}

// first adds the first n jobs of a line that are still outside.
func (w *window) first(line []entry, n int) {
	for i := 0; i < len(line) && n > 0; i++ {
		n -= w.add(&line[i])
	}
}

// newest adds the n most recently submitted jobs that fit.
func (w *window) newest(byID []entry, n int) {
	for i := len(byID) - 1; i >= 0 && n > 0; i-- {
		if byID[i].fits {
			n -= w.add(&byID[i])
		}
	}
}

// rotate adds n other fitting jobs at each turn, for policies that refuse jobs by rules of their own.
func (w *window) rotate(n int) {
	turns := (len(w.fitting) + n - 1) / n
	w.first(w.fitting[w.turn%turns*n:], n)
}

// roundRobin adds up to n jobs: the first of every group, then the second of every group, and so on.
func (w *window) roundRobin(line []entry, by grouping, n int) {
	if n <= 0 {
		return
	}
	w.counts, w.rounds = zeroed(w.counts, by.count), zeroed(w.rounds, w.size+n)
	for i := range line {
		round := &w.counts[by.of(&line[i])]
		if int(*round) < len(w.rounds) && w.rows[line[i].at] == 0 {
			w.rounds[*round]++
		}
		*round++
	}
	complete, rest := uint32(0), n
	for ; int(complete) < len(w.rounds) && w.rounds[complete] <= rest; complete++ {
		rest -= w.rounds[complete]
	}
	clear(w.counts)
	for i, end := 0, w.size+n; i < len(line) && w.size < end; i++ {
		round := &w.counts[by.of(&line[i])]
		if *round < complete {
			w.add(&line[i])
		} else if *round == complete && rest > 0 {
			rest -= w.add(&line[i])
		}
		*round++
	}
}

// least adds the fitting job with the lowest value in each group, for up to n groups.
func (w *window) least(by grouping, value func(*entry) uint32, n int) {
	w.counts = zeroed(w.counts, by.count) // 1 + position in best
	var best []entry
	for i := range w.fitting {
		e := &w.fitting[i]
		if at := &w.counts[by.of(e)]; *at == 0 {
			best = append(best, *e)
			*at = uint32(len(best))
		} else if value(e) < value(&best[*at-1]) {
			best[*at-1] = *e
		}
	}
	slices.SortStableFunc(best, func(a, b entry) int { return cmp.Compare(value(&a), value(&b)) })
	w.first(best, n)
}
