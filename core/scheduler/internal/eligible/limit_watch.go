package eligible

import (
	"slices"

	"github.com/rowelhq/rowel/core/cluster"
)

// limitWatch follows a limit on which cached assessments depend.
type limitWatch struct {
	limit        *cluster.Limit // nil: none do
	left         uint64         // at the last Update
	largest      uint64         // of the amounts that one start takes
	associations []uint32
}

// limitWatches has a watch for each number of a limit.
type limitWatches []limitWatch

// add notes that an association's jobs depend on some limits, whose usage must be loaded.
func (ws *limitWatches) add(as *associations, association uint32, takes []cluster.Take, usage Usage) {
	watched := &as.all[association].limits
	for _, take := range takes {
		for int(take.Number) >= len(*ws) {
			*ws = append(*ws, limitWatch{})
		}
		w := &(*ws)[take.Number]
		w.limit = take.Limit
		w.left = usage.Left(take.Limit)
		w.largest = max(w.largest, take.Amount)
		if !slices.Contains(*watched, take.Number) {
			*watched = append(*watched, take.Number)
			w.associations = append(w.associations, association)
		}
	}
}

// check loads the usage of the watched limits, and notes the associations in which it may block or free a job. It
// reports whether any usage has changed.
func (ws limitWatches) check(as *associations, limits *Limits) (changed bool) {
	for i := range ws {
		w := &ws[i]
		if w.limit == nil {
			continue
		}
		limits.load(w.limit)
		left := limits.Usage.Left(w.limit)
		if left != w.left && min(left, w.left) < w.largest {
			for _, association := range w.associations {
				as.changed[association] = true
			}
		}
		changed, w.left = changed || left != w.left, left
	}
	return changed
}
