package window

import (
	"slices"

	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// Drop removes candidates from the window as if they were not eligible: no other job waits behind them. No job takes
// their place before the next Select.
func (w *Window) Drop(drop func(*eligible.Candidate) bool) {
	w.Jobs = slices.DeleteFunc(w.Jobs, func(c *eligible.Candidate) bool {
		w.selected.rows[c.Record] = dropped
		return drop(c)
	})
	w.assignRows()
}

// Subset returns a window with some of the candidates, as if the queue had no others. It only serves to build an input
// and to check a plan.
func (w *Window) Subset(keep func(*eligible.Candidate) bool) *Window {
	subset := &Window{Queue: w.Queue, hasAlternatives: w.hasAlternatives}
	for _, c := range w.Jobs {
		if keep(c) {
			subset.Jobs = append(subset.Jobs, c)
		}
	}
	subset.assignAlternatives()
	return subset
}

// Reorder follows a change of the candidates' partitions.
func (w *Window) Reorder() {
	slices.SortFunc(w.Jobs, eligible.InQueueOrder)
	w.assignRows()
}
