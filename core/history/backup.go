package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	completeWait = 20 * time.Second

	// displacedAttempts is added to the attempt of a record whose key another cluster's job takes.
	displacedAttempts = 1000 * core.AttemptsBetweenRestores
)

// AwaitComplete returns once the history has every job that had ended at a log index, or an Unavailable error.
func (h *History) AwaitComplete(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, completeWait)
	defer cancel()
	for h.completeIndex() < index {
		if err := h.db.err(); err != nil {
			return err
		}
		if !retry.Sleep(ctx, commitInterval/5) {
			return core.Refuse(core.Unavailable, "history_incomplete")
		}
	}
	return nil
}

// Since returns the records that say what has become of the unsettled jobs of a snapshot.
func (h *History) Since(saved *state.View) (later []*core.Job, err error) {
	err = h.db.View(func(tx *bolt.Tx) error {
		cursor, summarized := tx.Bucket(bucketJobs).Cursor(), summaries{tx: tx}
		for job := range saved.Unsettled() {
			attempts, err := summarized.of(job.ID)
			if err != nil {
				return err
			}
			for _, summary := range attempts {
				if AttemptOf(summary) >= job.Attempt {
					later = append(later, summary)
				}
			}
			key, value := cursor.Seek(recordKey(job.ID, job.Attempt))
			for ; bytes.HasPrefix(key, idPrefix(job.ID)); key, value = cursor.Next() {
				record, err := decodeRecord(key, value)
				if err != nil {
					return h.corruptAt(key, err)
				}
				later = append(later, record)
			}
		}
		return nil
	})
	return later, err
}

// Unrecorded returns those of some ended attempts that the history lacks, once it is complete up to a log index.
func (h *History) Unrecorded(ctx context.Context, index uint64, jobs []*core.Job) (missing []*core.Job, _ error) {
	if err := h.AwaitComplete(ctx, index); err != nil {
		return nil, err
	}
	err := h.db.View(func(tx *bolt.Tx) error {
		jobs, err := (&summaries{tx: tx}).without(jobs)
		if err != nil {
			return err
		}
		for _, job := range jobs {
			key := recordKey(job.ID, AttemptOf(job))
			old, err := decodeRecord(key, tx.Bucket(bucketJobs).Get(key))
			if err != nil || !old.SubmittedAt.Equal(job.SubmittedAt) || correctsRebuild(job, old) {
				missing = append(missing, job)
			}
		}
		return nil
	})
	return missing, err
}

// correctsRebuild reports whether a record has the result of an attempt that a rebuild has ended. One that names a failure
// stands: the first node has given it, and knew the result.
func correctsRebuild(job, old *core.Job) bool {
	return old.EndedByRebuild() && old.Failed().Cause == "" && !job.EndedByRebuild()
}

// Export sends the history as it was at a log index, in batches for Import. It holds no transaction while it sends.
func (h *History) Export(index uint64, send func(*wire.ImportBatch) error) error {
	marked := func(b *wire.ImportBatch) error {
		b.BackupIndex = index
		return send(b)
	}
	for _, part := range []func(uint64, func(*wire.ImportBatch) error) error{h.exportJobs, h.exportSteps, h.exportImports} {
		if err := part(index, marked); err != nil {
			return err
		}
	}
	return nil
}

func (h *History) exportJobs(index uint64, send func(*wire.ImportBatch) error) error {
	for mark := Mark(nil); ; {
		jobs, next, err := h.inOrder(mark, index, mendBatch, failCorrupt)
		if err != nil || len(jobs) == 0 {
			return err
		}
		for len(jobs) > 0 && err == nil {
			var b wire.ImportBatch
			err = h.db.View(func(tx *bolt.Tx) error {
				for size := 0; len(jobs) > 0 && size < maxStepPage; jobs = jobs[1:] {
					script, err := h.readScript(tx, keyOf(jobs[0]))
					if err != nil {
						return err
					}
					own := &wire.ImportedJob{Job: wire.FromJob(jobs[0]), Script: withoutRerunEnvironment(script)}
					b.Own, size = append(b.Own, own), size+proto.Size(own)
				}
				return nil
			})
			if err == nil {
				err = send(&b)
			}
		}
		if err != nil {
			return err
		}
		mark = next
	}
}

func (h *History) exportSteps(index uint64, send func(*wire.ImportBatch) error) error {
	for mark := Mark(nil); ; {
		batches, next, err := h.stepsInOrder(mark, index, mendBatch, failCorrupt)
		if err != nil || len(batches) == 0 {
			return err
		}
		var b wire.ImportBatch
		for _, batch := range batches {
			for i := range batch.Steps {
				b.OwnSteps = append(b.OwnSteps, wire.FromStep(&batch.Steps[i]))
			}
		}
		if err := send(&b); err != nil {
			return err
		}
		mark = next
	}
}

func (h *History) exportImports(_ uint64, send func(*wire.ImportBatch) error) error {
	for cursor := []byte(nil); ; {
		list, err := h.Batches(cursor)
		if err != nil {
			return err
		}
		if len(list.GetIds()) == 0 {
			return send(&wire.ImportBatch{Imported: list.GetImported(), PrunedUnixNano: list.GetPrunedUnixNano()})
		}
		for _, id := range list.GetIds() {
			b, err := h.Batch(id)
			if err == nil {
				err = send(b)
			}
			if err != nil {
				return err
			}
		}
		cursor = list.GetLast()
	}
}

// RestoreOwn stores those records and steps of Rowel's own jobs in a batch that the history lacks, and returns their
// number. With dryRun it only counts them.
func (h *History) RestoreOwn(in *wire.ImportBatch, dryRun bool) (missing int, err error) {
	do := func(tx *bolt.Tx) error {
		summarized := summaries{tx: tx}
		for _, own := range in.GetOwn() {
			job, err := wire.ToJob(own.GetJob())
			if err != nil || !job.State.Terminal() {
				return core.Refuse(core.Invalid, "history_import_invalid", own.GetJob().GetId(), "it is not a finished job")
			}
			isSummarized, err := summarized.has(job)
			if err != nil {
				return err
			}
			key := recordKey(job.ID, AttemptOf(job))
			old, err := decodeRecord(key, tx.Bucket(bucketJobs).Get(key))
			if isSummarized || (err == nil && old.SubmittedAt.Equal(job.SubmittedAt)) {
				continue
			}
			missing++
			if dryRun {
				continue
			}
			job.ModifyIndex = in.GetBackupIndex()
			if err := errors.Join(put(tx, job), putScript(tx, keyOf(job), own.GetScript()), displace(tx, old)); err != nil {
				return err
			}
		}
		steps := core.StepBatch{Index: in.GetBackupIndex()}
		for _, m := range in.GetOwnSteps() {
			step, err := wire.ToStep(m)
			if err != nil {
				return core.Refuse(core.Invalid, "history_import_invalid", step.Job, err.Error())
			}
			key := stepKey(step.StepKey)
			if _, old, err := decodeStep(key, tx.Bucket(bucketSteps).Get(key)); err != nil || !old.JobSubmittedAt.Equal(step.JobSubmittedAt) {
				steps.Steps, missing = append(steps.Steps, step), missing+1
			}
		}
		if dryRun {
			return nil
		}
		return putSteps(tx, []core.StepBatch{steps})
	}
	if dryRun {
		err = h.db.View(do)
	} else {
		err = h.db.Update(do)
	}
	if err != nil {
		return 0, fmt.Errorf("restore job history: %w", err)
	}
	return missing, nil
}

// displace keeps the record of a job that a new cluster ran under an ID of the backup. It may be nil.
func displace(tx *bolt.Tx, job *core.Job) error {
	if job == nil {
		return nil
	}
	job.Attempt += displacedAttempts
	return put(tx, job)
}
