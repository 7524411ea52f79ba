package state

import (
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

// The state buffers finished steps on their way to the histories. Beyond the first two bounds it drops the oldest
// batches that the leader's history has; a controller that missed them fetches them from the others. Beyond the
// last two it refuses new steps, which then wait in their agents' spools.
const (
	keptStepBatches = 1024
	keptStepBytes   = 4 << 20
	maxStepBatches  = 8 * keptStepBatches
	maxStepBytes    = 8 * keptStepBytes
)

// StepsLevel is the feature level from which steps are recorded.
const StepsLevel = feature.Steps

type stepBatch struct {
	core.StepBatch
	previous uint64 // the index of the batch before it; 0: Forget had dropped them all
	at       time.Time
	size     int
}

func newStepBatch(batch core.StepBatch, previous uint64, at time.Time) *stepBatch {
	b := &stepBatch{StepBatch: batch, previous: previous, at: at}
	for i := range batch.Steps {
		b.size += batch.Steps[i].Size()
	}
	return b
}

func newStepTable() index[uint64, stepBatch] {
	return newIndex[uint64, stepBatch](func(a, b uint64) bool { return a < b })
}

// StepsSince yields the buffered steps that were recorded above index, in log order. They must not be changed.
func (v *View) StepsSince(index uint64) iter.Seq[core.StepBatch] {
	return func(yield func(core.StepBatch) bool) {
		for batch := range since(v.tables.steps, index+1) {
			if !yield(batch.StepBatch) {
				return
			}
		}
	}
}

// DroppedStepsSince reports whether steps recorded above index were dropped to make room for newer ones.
func (v *View) DroppedStepsSince(index uint64) bool {
	for oldest := range records(v.tables.steps) {
		return oldest.previous > index
	}
	return false
}

func (e *entry) recordSteps(c core.RecordSteps) error {
	if len(c.Steps) == 0 {
		return nil
	}
	kept := slices.Collect(records(e.tables.steps))
	added := newStepBatch(core.StepBatch{Index: e.index, Steps: c.Steps}, 0, e.at)
	size := added.size
	for _, batch := range kept {
		size += batch.size
	}
	drop := 0
	for ; drop < len(kept) && (len(kept)-drop >= keptStepBatches || size > keptStepBytes); drop++ {
		if kept[drop].Index > min(c.HistoryIndex, e.index-1) {
			break
		}
		size -= kept[drop].size
	}
	if len(kept)-drop >= maxStepBatches || size > maxStepBytes {
		return core.Refuse(core.Exhausted, "step_buffer_full", c.HistoryIndex)
	}
	if len(kept) > 0 {
		last := kept[len(kept)-1]
		added.previous = last.Index
		if last.Index == e.index { // a second command of the same entry
			added.previous, added.size = last.previous, last.size+added.size
			added.Steps = slices.Concat(last.Steps, added.Steps)
		}
	}
	for _, batch := range kept[:drop] {
		e.wrote(e.tables.steps.remove(batch.Index), nil)
	}
	e.wrote(record(e.tables.steps.set(e.index, added)), added)
	return nil
}

// forgetSteps drops the batches that were recorded earlier than at and are in the history.
func (e *entry) forgetSteps(at time.Time, historyIndex uint64) {
	for _, batch := range slices.Collect(records(e.tables.steps)) {
		if batch.Index > historyIndex || !batch.at.Before(at) {
			return
		}
		e.wrote(e.tables.steps.remove(batch.Index), nil)
	}
}

// keepSteps replaces the steps of a restored state, whose indexes belong to another log, by those of now.
func (e *entry) keepSteps(now *entry) {
	for batch := range records(e.tables.steps) {
		e.wrote(batch, nil)
	}
	e.tables.steps = now.tables.steps
	for batch := range records(e.tables.steps) {
		e.wrote(nil, batch)
	}
}

func fromStepBatch(b *stepBatch) *wire.StoredSteps {
	return &wire.StoredSteps{Batch: wire.FromStepBatch(b.StepBatch), Previous: b.previous, TimeUnixNano: unixNano(b.at)}
}

func (b *restoration) addSteps(m *wire.StoredSteps) error {
	steps, err := wire.ToStepBatch(m.GetBatch())
	if err != nil {
		return err
	}
	if len(steps.Steps) == 0 {
		return errors.New("empty batch of steps")
	}
	batch := newStepBatch(steps, m.GetPrevious(), fromUnixNano(m.GetTimeUnixNano()))
	b.tables.steps.set(batch.Index, batch)
	return b.take(stepsRecord, string(numberKey(batch.Index)), batch)
}
