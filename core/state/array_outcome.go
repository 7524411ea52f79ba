package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// showsFailure reports whether a record of an array shows that any element failed.
func showsFailure(job *core.Job) bool { return failed(job) || job.ArrayFailed }

// keepOutcomes takes the records that are about to be forgotten, and returns those that may be. Where the last sign
// of an array's failure would go, it names an unfinished record to carry it, or else keeps one record as long as the
// array's others.
func (e *entry) keepOutcomes(old []*core.Job) (gone []*core.Job, carriers []core.JobID) {
	var leaving, handled map[core.JobID]bool
	gone = slices.DeleteFunc(slices.Clone(old), func(job *core.Job) (keep bool) {
		if job.ArrayID == 0 || !showsFailure(job) || handled[job.ArrayID] || !e.has(feature.ArrayOutcomes) {
			return false
		}
		if leaving == nil {
			leaving, handled = map[core.JobID]bool{}, map[core.JobID]bool{}
			for _, job := range old {
				leaving[job.ID] = true
			}
		}
		handled[job.ArrayID] = true
		for other := range e.tables.jobs.ofArray(job.ArrayID) {
			switch {
			case leaving[other.ID]:
			case showsFailure(other):
				return false
			case !other.State.Terminal():
				carriers = append(carriers, other.ID)
				return false
			default:
				keep = true
			}
		}
		return keep
	})
	return gone, carriers
}
