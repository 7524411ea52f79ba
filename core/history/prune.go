package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// Retention bounds what the history keeps. Only MaxAge deletes usage.
type Retention struct {
	MaxAge  time.Duration // since a job's end; 0: any
	MaxSize int64         // bytes that records take in the file; 0: any

	// Room returns by how many bytes the file may still grow. Nil: by any number.
	Room func() int64

	// Kept returns the mark up to which records are also stored elsewhere; only those are dropped or summarized. After
	// an error none is. Nil: there is no other store.
	Kept func(ctx context.Context) (Mark, error)

	// KeptBatch is Kept for a batch of imported jobs.
	KeptBatch func(ctx context.Context, id []byte) (bool, error)

	// RerunLife returns how long after a job's end its RerunEnvironment is kept. Nil: as long as its record.
	RerunLife func() time.Duration

	// Now is the clock of Prune; nil: the system's.
	Now func() time.Time
}

const (
	// pruneEvery is how often the ages are looked at, and measureEvery the size.
	pruneEvery   = 10 * time.Minute
	measureEvery = 10 * time.Second

	// maxPrune bounds the records that one transaction drops, so that it holds up no writer.
	maxPrune = 2000
)

// keyPruned is the latest end of a job that was deleted for its age.
var keyPruned = []byte("pruned")

// Prune keeps the history within its bounds until ctx is done.
func (h *History) Prune(ctx context.Context, keep Retention) error {
	ticks := time.Tick(measureEvery)
	if keep.Now == nil {
		keep.Now = time.Now
	}
	for due := time.Now(); ; {
		present, _ := h.measure(keep) // PruneOnce reports an error
		if present.excess() > 0 || !time.Now().Before(due) {
			due = time.Now().Add(pruneEvery)
			dropped, err := h.PruneOnce(ctx, keep, keep.Now())
			if err != nil && ctx.Err() == nil {
				h.logger.Warn("pruning job history failed, retrying", "error", err)
			}
			if dropped > 0 {
				h.logger.Info("job history pruned", "records", dropped)
			}
		}
		if !chans.Await(ctx, ticks) {
			return nil
		}
	}
}

// PruneOnce brings the history within its bounds at a time, and returns how many records were too old.
func (h *History) PruneOnce(ctx context.Context, keep Retention, now time.Time) (dropped int, err error) {
	if keep.RerunLife != nil { // first, because the archive may be down
		if _, err := h.ExpireRerunEnvironments(ctx, now.Add(-keep.RerunLife())); err != nil {
			return 0, fmt.Errorf("delete the expired environments of failed jobs: %w", err)
		}
	}
	var kept Mark
	if keep.Kept != nil {
		if kept, err = keep.Kept(ctx); err != nil { // it has no scripts anyway
			return 0, errors.Join(fmt.Errorf("read the position of the archive: %w", err), h.shrink(ctx, keep, nil, now))
		}
	}
	if oldest := now.Add(-keep.MaxAge); keep.MaxAge > 0 && oldest.Unix() > 0 {
		if dropped, err = h.dropBefore(ctx, keep, kept, oldest); err != nil {
			return dropped, fmt.Errorf("prune job history: %w", err)
		}
	}
	return dropped, h.shrink(ctx, keep, kept, now)
}

// dropBefore drops the jobs that ended before a time.
func (h *History) dropBefore(ctx context.Context, keep Retention, kept Mark, oldest time.Time) (dropped int, _ error) {
	for ctx.Err() == nil {
		n, err := h.pruneBatch(ctx, keep, oldest)
		if err == nil && n == 0 {
			err = h.db.Update(func(tx *bolt.Tx) (err error) {
				if n, err = dropOldestChunk(tx, oldest); err == nil && n == 0 {
					n, err = dropOldest(tx, keep, kept, oldest)
				}
				return err
			})
		}
		if err != nil || n == 0 {
			return dropped, err
		}
		dropped += n
	}
	return dropped, nil
}

// CheckPeriod returns an error if jobs that ended since a time were deleted for their age.
func (h *History) CheckPeriod(since time.Time) error {
	return h.db.View(func(tx *bolt.Tx) error {
		if pruned := readTime(tx, keyPruned); !pruned.IsZero() && since.Before(pruned) {
			return core.Refuse(core.NotFound, "report_period_pruned", pruned.Add(time.Second-1).UTC().Format(time.RFC3339))
		}
		return nil
	})
}

// lacksPruned reports whether this history lacks the jobs that another has pruned up to a time, and does not know it.
func lacksPruned(tx *bolt.Tx, unixNano int64) bool {
	pruned := time.Unix(0, unixNano)
	if unixNano == 0 || !pruned.After(readTime(tx, keyPruned)) {
		return false
	}
	if oldest, _ := tx.Bucket(bucketEnded).Cursor().First(); oldest != nil && bytes.Compare(oldest, endedPrefix(pruned.Add(1))) < 0 {
		return false
	}
	return !slices.ContainsFunc(chunksAfter(tx, nil), func(c chunk) bool { return c.FirstEnd <= unixNano })
}

func adoptPruned(tx *bolt.Tx, unixNano int64) error {
	if !lacksPruned(tx, unixNano) {
		return nil
	}
	return raiseTime(tx, keyPruned, time.Unix(0, unixNano))
}

// used returns the bytes of the file that hold something: it does not shrink, and what is
// free in it is used again.
func (h *History) used(tx *bolt.Tx) int64 {
	stats := h.db.Stats()
	return tx.Size() - int64(stats.FreePageN+stats.PendingPageN)*int64(h.db.Info().PageSize)
}

// dropOldestChunk drops the first chunk of summaries whose jobs all ended before a time, and returns their number.
func dropOldestChunk(tx *bolt.Tx, oldest time.Time) (int, error) {
	for _, c := range chunksAfter(tx, nil) {
		if last := time.Unix(0, c.LastEnd); last.Before(oldest) {
			jobs, _ := readChunk(tx, c.key) // a corrupt one goes too
			return max(len(jobs), 1), errors.Join(
				tx.Bucket(bucketSummaries).Delete(c.key), tx.Bucket(bucketSummarySpans).Delete(c.key), raiseTime(tx, keyPruned, last))
		}
	}
	return 0, nil
}

// dropOldest drops up to maxPrune records and steps of the jobs that ended before a time.
func dropOldest(tx *bolt.Tx, keep Retention, kept Mark, before time.Time) (dropped int, err error) {
	oldest := endedPrefix(before)
	jobs, ended := tx.Bucket(bucketJobs), tx.Bucket(bucketEnded)
	cursor := ended.Cursor()
	for key, _ := cursor.First(); key != nil && bytes.Compare(key, oldest) < 0 && dropped < maxPrune; key, _ = cursor.First() {
		by, record := bytes.Clone(key), bytes.Clone(key[len(oldest):])
		value := jobs.Get(record)
		job, err := decodeRecord(record, value)
		if err == nil && keep.Kept != nil && bytes.Compare(orderKey(job.ModifyIndex, record), kept) > 0 {
			return dropped, nil
		}
		steps, err := dropSteps(tx, record, maxPrune-dropped)
		dropped += steps
		if err != nil || dropped == maxPrune {
			return dropped, err // the job stays until its last step is gone
		}
		if job != nil && !job.QueuedAgain() {
			if _, err = dropScript(tx, keyOf(job)); err != nil {
				return dropped, err
			}
		}
		if err := unlink(tx, record, value); err != nil {
			return dropped, err
		}
		if err := ended.Delete(by); err != nil { // also where the record could not say so
			return dropped, err
		}
		if err := errors.Join(jobs.Delete(record), raiseTime(tx, keyPruned, time.Unix(0, int64(number(by[:len(oldest)]))))); err != nil {
			return dropped, err
		}
		dropped++
	}
	return dropped, nil
}
