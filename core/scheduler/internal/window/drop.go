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

// Reorder follows a change of the candidates' partitions.
func (w *Window) Reorder() {
	slices.SortFunc(w.Jobs, eligible.InQueueOrder)
	w.assignRows()
}
