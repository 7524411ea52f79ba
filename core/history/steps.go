package history

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Versions without steps ignore these buckets, so they need no new format version.
var (
	bucketSteps     = []byte("steps")      // job ID, attempt, step ID -> checksum, log index, wire.StepRecord
	bucketStepOrder = []byte("step-order") // log index, job ID, attempt, step ID -> nothing
)

// maxStepPage bounds the steps of one read, by core.Step.Size, so that they fit in one API message.
const maxStepPage = 4 << 20

// OtherSteps is implemented by an Other that also has steps.
type OtherSteps interface {
	// EndedSteps returns what History.EndedSteps does on that controller.
	EndedSteps(ctx context.Context, after Mark, limit int) ([]core.StepBatch, Mark, error)
}

func stepKey(k core.StepKey) []byte {
	return binary.BigEndian.AppendUint32(recordKey(k.Job, k.Attempt), uint32(k.ID))
}

func encodeStep(key []byte, index uint64, step *core.Step) ([]byte, error) {
	value := binary.BigEndian.AppendUint64(make([]byte, checksumBytes, 160), index)
	value, err := encoding.MarshalAppend(value, wire.FromStep(step))
	if err != nil {
		return nil, fmt.Errorf("encode step %d.%s: %w", step.Job, step.ID, err)
	}
	binary.BigEndian.PutUint32(value, checksum(key, value[checksumBytes:]))
	return value, nil
}

func decodeStep(key, value []byte) (index uint64, step core.Step, err error) {
	if len(value) < checksumBytes+8 || binary.BigEndian.Uint32(value) != checksum(key, value[checksumBytes:]) {
		return 0, step, errors.New("checksum mismatch in a step record")
	}
	var message wire.StepRecord
	if err := proto.Unmarshal(value[checksumBytes+8:], &message); err != nil {
		return 0, step, err
	}
	step, err = wire.ToStep(&message)
	return binary.BigEndian.Uint64(value[checksumBytes:]), step, err
}

// putSteps writes batches. Of a step that its agent reported twice, every replica keeps the earlier record.
func putSteps(tx *bolt.Tx, batches []core.StepBatch) error {
	steps, order := tx.Bucket(bucketSteps), tx.Bucket(bucketStepOrder)
	for _, batch := range batches {
		for i := range batch.Steps {
			step := &batch.Steps[i]
			key := stepKey(step.StepKey)
			if index, old, err := decodeStep(key, steps.Get(key)); err == nil {
				if index <= batch.Index && old.JobSubmittedAt.Equal(step.JobSubmittedAt) {
					continue
				}
				if err := order.Delete(orderKey(index, key)); err != nil {
					return err
				}
			}
			value, err := encodeStep(key, batch.Index, step)
			if err != nil {
				return err
			}
			if err := errors.Join(steps.Put(key, value), order.Put(orderKey(batch.Index, key), nil)); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropSteps deletes up to limit steps of a job record. It returns their number.
func dropSteps(tx *bolt.Tx, record []byte, limit int) (dropped int, err error) {
	steps := tx.Bucket(bucketSteps)
	var keys [][]byte
	cursor := steps.Cursor()
	for key, _ := cursor.Seek(record); bytes.HasPrefix(key, record) && len(keys) < limit; key, _ = cursor.Next() {
		keys = append(keys, bytes.Clone(key))
	}
	for _, key := range keys {
		index, _, _ := decodeStep(key, steps.Get(key)) // a corrupt record leaves its order entry, which readers skip
		if err := errors.Join(tx.Bucket(bucketStepOrder).Delete(orderKey(index, key)), steps.Delete(key)); err != nil {
			return 0, err
		}
	}
	return len(keys), nil
}

// Steps returns the finished steps of jobs, which must be sorted, in key order and beginning at from. If more is
// true, the limit or the page size ended the list. A corrupt record gives a *CorruptError.
func (h *History) Steps(
	_ context.Context, jobs []core.JobID, from core.StepKey, limit int,
) (steps []core.Step, more bool, err error) {
	steps, more, err = h.ownSteps(jobs, from, limit)
	if err != nil {
		return steps, more, err
	}
	imported, moreImported, err := h.importedSteps(jobs, from, limit)
	if err != nil || len(imported) == 0 {
		return steps, more, err
	}
	all := slices.Concat(steps, imported)
	cut := func(list []core.Step) { // what lies behind the end of an incomplete list belongs on a later page
		all = slices.DeleteFunc(all, func(s core.Step) bool { return s.Compare(list[len(list)-1].StepKey) > 0 })
	}
	if more {
		cut(steps)
	}
	if moreImported {
		cut(imported)
	}
	slices.SortStableFunc(all, func(a, b core.Step) int { return a.Compare(b.StepKey) })
	return all[:min(len(all), limit)], more || moreImported || len(all) > limit, nil
}

func (h *History) ownSteps(jobs []core.JobID, from core.StepKey, limit int) (steps []core.Step, more bool, err error) {
	size := 0
	err = h.db.View(func(tx *bolt.Tx) error {
		cursor := tx.Bucket(bucketSteps).Cursor()
		for _, job := range jobs {
			prefix, first := idPrefix(job), core.StepKey{Job: job}
			if first.Compare(from) < 0 {
				first = from
			}
			for key, value := cursor.Seek(stepKey(first)); bytes.HasPrefix(key, prefix); key, value = cursor.Next() {
				if more = len(steps) == limit || size > maxStepPage; more {
					return nil
				}
				_, step, err := decodeStep(key, value)
				if err != nil {
					return h.corruptAt(key, err)
				}
				steps, size = append(steps, step), size+step.Size()
			}
		}
		return nil
	})
	return steps, more, err
}

// StepsAfter is After for steps, which have marks of their own.
func (h *History) StepsAfter(mark Mark, limit int) ([]core.StepBatch, Mark, error) {
	return h.stepsInOrder(mark, h.completeIndex(), limit, skipCorrupt)
}

// EndedSteps is Ended for steps.
func (h *History) EndedSteps(mark Mark, limit int) ([]core.StepBatch, Mark, error) {
	return h.stepsInOrder(mark, h.Index(), limit, skipCorrupt)
}

func (h *History) stepsInOrder(mark Mark, last uint64, limit int, mode onCorrupt) (batches []core.StepBatch, next Mark, err error) {
	end, size := binary.BigEndian.AppendUint64(nil, last+1), 0
	next = mark
	err = h.db.View(func(tx *bolt.Tx) error {
		steps, order := tx.Bucket(bucketSteps), tx.Bucket(bucketStepOrder).Cursor()
		key, _ := order.Seek(mark)
		if bytes.Equal(key, mark) {
			key, _ = order.Next()
		}
		for ; key != nil && bytes.Compare(key, end) < 0 && limit > 0 && size < maxStepPage; key, _ = order.Next() {
			next = bytes.Clone(key)
			value := steps.Get(key[8:])
			index, step, err := decodeStep(key[8:], value)
			if err != nil && value != nil && mode == failCorrupt {
				return h.corruptAt(key[8:], err)
			}
			if err != nil || index != binary.BigEndian.Uint64(key) {
				continue
			}
			if len(batches) == 0 || batches[len(batches)-1].Index != index {
				batches = append(batches, core.StepBatch{Index: index})
			}
			batch := &batches[len(batches)-1]
			batch.Steps, limit, size = append(batch.Steps, step), limit-1, size+step.Size()
		}
		return nil
	})
	if err != nil {
		return nil, mark, fmt.Errorf("read step history in order: %w", err)
	}
	return batches, next, nil
}

// fillSteps copies the steps that another history has above an index.
func (h *History) fillSteps(ctx context.Context, other OtherSteps, after uint64) error {
	for mark := Mark(binary.BigEndian.AppendUint64(nil, after+1)); ; {
		batches, next, err := other.EndedSteps(ctx, mark, mendBatch)
		if err != nil || len(batches) == 0 {
			return err
		}
		if err := h.db.Update(func(tx *bolt.Tx) error { return putSteps(tx, batches) }); err != nil {
			return fmt.Errorf("write the steps of another history: %w", err)
		}
		mark = next
	}
}
