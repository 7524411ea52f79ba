package scheduler

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// deferOvertakers removes the starts that a plan has only because the window hid jobs ahead of them.
//
// A job may pass a hidden job on a node if the policy let it pass a visible job that waits for the same node,
// ahead of the hidden one: that is backfill, which a strict policy never does. Otherwise the job waits for the
// next cycle. The window has the first job of every node, so a cycle defers jobs only if it starts others.
func (l *ledger) deferOvertakers(plan *abi.Plan) {
	p := l.picture
	if !p.window.partial || len(l.starts)+len(l.preempts) == 0 {
		return
	}
	l.deferred = map[core.JobID]bool{}
	byPriority, byAge := l.orderOf(plan)
	if byAge = byAge && p.queue.byAge != nil; byAge {
		l.findOvertakers(p.queue.byAge)
	}
	if byPriority || !byAge {
		l.findOvertakers(p.queue.byPriority)
	}
	l.starts = slices.DeleteFunc(l.starts, func(s core.Start) bool { return l.deferred[s.Job] })
	l.preempts = slices.DeleteFunc(l.preempts, func(s core.Preempt) bool { return l.deferred[s.Job] })
	l.expected = slices.DeleteFunc(l.expected, func(s core.ExpectedStart) bool {
		return l.deferred[s.Job] && p.promises.of[s.Job] == nil
	})
}

// orderOf reports which orders of the queue a plan's proposals follow. A plan that leaves jobs out does not
// show that it goes by age.
func (l *ledger) orderOf(plan *abi.Plan) (byPriority, byAge bool) {
	byPriority, byAge = true, true
	jobs := 1
	for i := 1; i < len(plan.Proposals); i++ {
		before, row := plan.Proposals[i-1].Job, plan.Proposals[i].Job
		if before == row {
			continue
		}
		jobs++
		a, b := l.picture.jobs[before], l.picture.jobs[row]
		byPriority = byPriority && before < row
		byAge = byAge && cmp.Or(cmp.Compare(b.tier, a.tier), cmp.Compare(a.submitted, b.submitted), cmp.Compare(a.id, b.id)) < 0
	}
	return byPriority, byAge && jobs == len(l.picture.jobs)
}

// contention records the nodes that visible jobs wait for.
type contention struct {
	nodes   nodeSet
	checked []bool // by node set: a hidden job of this set was compared with nodes
	added   []bool // by node set: nodes has it
}

func newContention(words, sets int) contention {
	return contention{make(nodeSet, words), make([]bool, sets), make([]bool, sets)}
}

func (c *contention) add(set uint32, nodes nodeSet) {
	if !c.added[set] {
		c.added[set] = true
		c.nodes.add(nodes)
	}
}

// findOvertakers replays the plan along the whole queue.
func (l *ledger) findOvertakers(line []entry) {
	p := l.picture
	words, sets := p.shapes.words, len(p.shapes.sizes)
	all := newContention(words, sets)
	fitting := newContention(words, sets)            // a job that is too large says nothing about one that fits
	owed := make(nodeSet, words)                     // to hidden jobs
	starting := make([]bool, len(p.vacancy.buckets)) // the last visible job of the bucket started
	used := slices.Clone(p.gate.taken)
	for i, left := 0, len(p.jobs); left > 0; i++ {
		e, like := &line[i], &all
		if e.fits {
			like = &fitting
		}
		row := p.window.rows[e.at]
		if row == 0 {
			next := e.fits && starting[e.bucket]
			switch {
			case like.checked[e.set] && !next, !used.allows(p.judged.list[e.at].cohort.template.takes):
			case next:
				starting[e.bucket] = false
				owed.add(p.shapes.rows(e.set))
			default:
				like.checked[e.set] = true
				owed.addExcept(p.shapes.rows(e.set), like.nodes)
			}
			continue
		}
		left--
		c, started, nodes := p.jobs[row-1], l.started[row-1], p.shapes.rows(e.set)
		if nodes.overlaps(owed) {
			l.deferred[c.id] = true
			owed.add(nodes)
			continue
		}
		starting[e.bucket] = started == c.count
		for range started {
			used.add(c.takes)
		}
		if started < c.count && used.allows(c.takes) {
			all.add(e.set, nodes)
			like.add(e.set, nodes)
		}
	}
}
