package window

import (
	"slices"

	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// Drop removes jobs from the window as if they were not eligible: no other job waits behind them. No job takes their
// place before the next Select.
func (w *Window) Drop(drop func(*eligible.Candidate) bool) {
	rows := w.selected.rows
	w.Jobs = slices.DeleteFunc(w.Jobs, func(c *eligible.Candidate) bool {
		if drop(c) {
			rows[c.Record] = dropped
		}
		return rows[c.Record] == dropped
	})
	for row, c := range w.Jobs {
		rows[c.Record] = uint32(row + 1)
	}
}
