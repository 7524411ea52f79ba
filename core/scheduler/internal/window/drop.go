package window

import (
	"slices"

	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// Drop removes jobs from the window as if they were not eligible: no other job waits behind them. No job takes their
// place before the next Select.
func (w *Window) Drop(drop func(*eligible.Candidate) bool) {
	rows, dropped := w.selected.rows, map[uint32]bool{}
	w.Jobs = slices.DeleteFunc(w.Jobs, func(c *eligible.Candidate) bool {
		if drop(c) {
			rows[c.Record], dropped[c.Record] = 0, true
		}
		return rows[c.Record] == 0
	})
	for row, c := range w.Jobs {
		rows[c.Record] = uint32(row + 1)
	}
	if !w.partial || len(dropped) == 0 {
		return
	}
	for _, line := range []*[]eligible.Entry{&w.order.byPriority, &w.order.byAge} { // either may be the queue's own slice
		*line = slices.DeleteFunc(slices.Clone(*line), func(e eligible.Entry) bool { return dropped[e.Record] })
	}
}
