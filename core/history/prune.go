package history

import (
	"bytes"
	"context"
	"fmt"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/internal/chans"
)

// Retention bounds what the history keeps. The oldest ends go first.
type Retention struct {
	MaxAge  time.Duration // since a job's end; 0: any
	MaxSize int64         // bytes that records take in the file; 0: any

	// Kept returns the mark up to which records are also stored elsewhere; only those are dropped. After an error
	// nothing is dropped. Nil: there is no other store.
	Kept func(ctx context.Context) (Mark, error)

	// KeptBatch is Kept for a batch of imported jobs.
	KeptBatch func(ctx context.Context, id []byte) (bool, error)

	// RerunLife returns how long after a job's end its RerunEnvironment is kept. Nil: as long as its record.
	RerunLife func() time.Duration

	// Now is the clock of Prune; nil: the system's.
	Now func() time.Time
}

const (
	// pruneEvery is how often the bounds are looked at.
	pruneEvery = 10 * time.Minute

	// maxPrune bounds the records that one transaction drops, so that it holds up no writer.
	maxPrune = 2000
)

// Prune drops what is beyond the bounds, now and then, until ctx is done.
func (h *History) Prune(ctx context.Context, keep Retention) error {
	ticks := time.Tick(pruneEvery)
	if keep.Now == nil {
		keep.Now = time.Now
	}
	for {
		dropped, err := h.PruneOnce(ctx, keep, keep.Now())
		if err != nil && ctx.Err() == nil {
			h.logger.Warn("pruning job history failed, retrying", "error", err)
		}
		if dropped > 0 {
			h.logger.Info("job history pruned", "records", dropped)
		}
		if !chans.Await(ctx, ticks) {
			return nil
		}
	}
}

// PruneOnce drops what is beyond the bounds at a time and returns how many records went.
func (h *History) PruneOnce(ctx context.Context, keep Retention, now time.Time) (dropped int, err error) {
	if keep.RerunLife != nil { // first, because the archive may be down
		if _, err := h.ExpireRerunEnvironments(ctx, now.Add(-keep.RerunLife())); err != nil {
			return 0, fmt.Errorf("delete the expired environments of failed jobs: %w", err)
		}
	}
	var kept Mark
	if keep.Kept != nil {
		if kept, err = keep.Kept(ctx); err != nil {
			return 0, fmt.Errorf("read the position of the archive: %w", err)
		}
	}
	for ctx.Err() == nil {
		n, err := h.pruneBatch(ctx, keep, now)
		if err != nil {
			return dropped, fmt.Errorf("prune imported job history: %w", err)
		}
		if dropped += n; n > 0 {
			continue
		}
		err = h.db.Update(func(tx *bolt.Tx) (err error) {
			excess := int64(0)
			if keep.MaxSize > 0 {
				excess = h.used(tx) - keep.MaxSize
			}
			n, err = dropOldest(tx, keep, kept, now, excess)
			return err
		})
		if err != nil {
			return dropped, fmt.Errorf("prune job history: %w", err)
		}
		if dropped += n; n < maxPrune {
			break
		}
	}
	return dropped, nil
}

// used returns the bytes of the file that hold something: it does not shrink, and what is
// free in it is used again.
func (h *History) used(tx *bolt.Tx) int64 {
	stats := h.db.Stats()
	return tx.Size() - int64(stats.FreePageN+stats.PendingPageN)*int64(h.db.Info().PageSize)
}

// dropOldest drops records from the oldest end on: those that are too old, and others until
// excess bytes are gone.
func dropOldest(tx *bolt.Tx, keep Retention, kept Mark, now time.Time, excess int64) (dropped int, err error) {
	oldest := endedPrefix(now.Add(-keep.MaxAge))
	jobs, ended := tx.Bucket(bucketJobs), tx.Bucket(bucketEnded)
	cursor := ended.Cursor()
	for key, _ := cursor.First(); key != nil && dropped < maxPrune; key, _ = cursor.First() {
		aged := keep.MaxAge > 0 && now.Add(-keep.MaxAge).Unix() > 0 && bytes.Compare(key, oldest) < 0
		if !aged && excess <= 0 {
			return dropped, nil
		}
		by, record := bytes.Clone(key), bytes.Clone(key[len(oldest):])
		value := jobs.Get(record)
		job, err := decodeRecord(record, value)
		if err == nil && keep.Kept != nil && bytes.Compare(orderKey(job.ModifyIndex, record), kept) > 0 {
			return dropped, nil
		}
		steps, size, err := dropSteps(tx, record, maxPrune-dropped)
		if dropped, excess = dropped+steps, excess-size; err != nil || dropped == maxPrune {
			return dropped, err // the job stays until its last step is gone
		}
		excess -= int64(len(value) + 4*len(key)) // with what finds it
		if job != nil && !job.QueuedAgain() {
			if size, err = dropScript(tx, keyOf(job)); err != nil {
				return dropped, err
			}
			excess -= size
		}
		if err := unlink(tx, record, value); err != nil {
			return dropped, err
		}
		if err := ended.Delete(by); err != nil { // also where the record could not say so
			return dropped, err
		}
		if err := jobs.Delete(record); err != nil {
			return dropped, err
		}
		dropped++
	}
	return dropped, nil
}
