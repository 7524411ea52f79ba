package window

import (
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// alternativesPerJob bounds the further rows of jobs with partition lists, as a multiple of the window's size. The jobs
// behind those that use them up have one row each.
const alternativesPerJob = 2

// expand makes the candidates of the selected jobs, and reports whether they may be out of order.
func (w *Window) expand(size int) (reordered bool) {
	q, chosen := w.Queue, w.selected.chosen
	further, expanded := 0, 0
	for ; q.HasLists && expanded < len(chosen) && further < alternativesPerJob*size; expanded++ {
		further += q.Alternatives(&chosen[expanded])
	}
	clear(w.store[min(len(chosen)+further, len(w.store)):])
	w.store, w.Jobs = buffer.Resize(w.store, len(chosen)+further), w.Jobs[:0]
	next := func() *eligible.Candidate {
		w.Jobs = append(w.Jobs, &w.store[len(w.Jobs)])
		return w.Jobs[len(w.Jobs)-1]
	}
	for i := range chosen {
		if i%eligible.PrefetchBatch == 0 {
			q.Prefetch(chosen[i:])
		}
		e := &chosen[i]
		if further == 0 || i >= expanded || q.Alternatives(e) == 0 {
			c := next()
			q.Expand(e, c)
			reordered = reordered || c.Tier != q.Groups.Kinds[e.Kind].Tier
			continue
		}
		for number := range q.Alternatives(e) + 1 {
			q.ExpandAlternative(e, number, next())
		}
	}
	w.hasAlternatives = further > 0
	return reordered || w.hasAlternatives
}

// assignRows notes each job's first row, and the rows of the jobs that have several.
func (w *Window) assignRows() {
	for row := len(w.Jobs) - 1; row >= 0; row-- {
		w.selected.rows[w.Jobs[row].Record] = uint32(row + 1)
	}
	w.assignAlternatives()
}

func (w *Window) assignAlternatives() {
	w.alternatives = nil
	if !w.hasAlternatives {
		return
	}
	w.alternatives = map[uint32][]uint32{}
	for row, c := range w.Jobs {
		if c.Alternative > 0 {
			w.alternatives[c.Record] = append(w.alternatives[c.Record], uint32(row))
		}
	}
}

// HasAlternatives reports whether any job has several rows.
func (w *Window) HasAlternatives() bool { return w.hasAlternatives }

// AlternativesOf returns in ascending order all rows of a job that has one for each partition, and otherwise nil.
func (w *Window) AlternativesOf(c *eligible.Candidate) []uint32 {
	if c.Alternative == 0 {
		return nil
	}
	return w.alternatives[c.Record]
}
