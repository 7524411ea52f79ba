package lifecycle

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// The state buffers finished steps on their way to the histories. Beyond the first two bounds it drops the oldest
// batches that the leader's history has; a controller that missed them fetches them from the others. Beyond the
// last two it refuses new steps, which then wait in their agents' spools.
const (
	KeptStepBatches = 1024
	KeptStepBytes   = 4 << 20
	maxStepBatches  = 8 * KeptStepBatches
	MaxStepBytes    = 8 * KeptStepBytes
)

// RecordSteps buffers finished steps, or refuses them as Exhausted.
func (j *Jobs) RecordSteps(c core.RecordSteps) error {
	if len(c.Steps) == 0 {
		return nil
	}
	kept := slices.Collect(db.Records(j.Tables.Steps))
	added := db.NewStepBatch(core.StepBatch{Index: j.Index, Steps: c.Steps}, 0, j.At)
	size := added.Size
	for _, batch := range kept {
		size += batch.Size
	}
	drop := 0
	for ; drop < len(kept) && (len(kept)-drop >= KeptStepBatches || size > KeptStepBytes); drop++ {
		if kept[drop].Index > min(c.HistoryIndex, j.Index-1) {
			break
		}
		size -= kept[drop].Size
	}
	if len(kept)-drop >= maxStepBatches || size > MaxStepBytes {
		return core.Refuse(core.Exhausted, "step_buffer_full", c.HistoryIndex)
	}
	if len(kept) > 0 {
		last := kept[len(kept)-1]
		added.Previous = last.Index
		if last.Index == j.Index { // a second command of the same entry
			added.Previous, added.Size = last.Previous, last.Size+added.Size
			added.Steps = slices.Concat(last.Steps, added.Steps)
		}
	}
	for _, batch := range kept[:drop] {
		j.Rehash(j.Tables.Steps.Remove(batch.Index), nil)
	}
	j.Rehash(db.OrNil(j.Tables.Steps.Set(j.Index, added)), added)
	return nil
}

// ForgetSteps drops the batches that were recorded earlier than at and are in the history.
func (j *Jobs) ForgetSteps(at time.Time, historyIndex uint64) {
	for _, batch := range slices.Collect(db.Records(j.Tables.Steps)) {
		if batch.Index > historyIndex || !batch.At.Before(at) {
			return
		}
		j.Rehash(j.Tables.Steps.Remove(batch.Index), nil)
	}
}
