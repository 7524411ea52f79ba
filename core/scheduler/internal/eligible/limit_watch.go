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

// watchLimits notes that an association's jobs depend on some limits, whose usage must be loaded.
func (q *Queue) watchLimits(association uint32, takes []cluster.Take) {
	watched := &q.associations.all[association].limits
	for _, take := range takes {
		for int(take.Number) >= len(q.watches) {
			q.watches = append(q.watches, limitWatch{})
		}
		w := &q.watches[take.Number]
		w.limit, w.left, w.largest = take.Limit, q.Limits.Usage.Left(take.Limit), max(w.largest, take.Amount)
		if !slices.Contains(*watched, take.Number) {
			*watched, w.associations = append(*watched, take.Number), append(w.associations, association)
		}
	}
}

// checkLimits loads the usage of the watched limits, and notes the associations in which it may block or free a job.
func (q *Queue) checkLimits() {
	for i := range q.watches {
		w := &q.watches[i]
		if w.limit == nil {
			continue
		}
		q.Limits.load(w.limit)
		left := q.Limits.Usage.Left(w.limit)
		if left != w.left && min(left, w.left) < w.largest {
			for _, association := range w.associations {
				q.associations.changed[association] = true
			}
		}
		q.Unchanged, w.left = q.Unchanged && left == w.left, left
	}
}
