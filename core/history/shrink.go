package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
)

// A history above its size gives up what matters least, the oldest first: scripts and environments, then steps, and then
// the texts of records. It never gives up usage.

// size is what the history takes and may take, in bytes.
type size struct {
	used   int64
	limit  int64 // 0: none
	byDisk bool  // the limit is not Retention.MaxSize
}

func (s size) excess() int64 {
	if s.limit == 0 {
		return 0
	}
	return s.used - s.limit
}

// measure returns the present size. The file never shrinks, so its limit is at least what it has. A tenth of that is left
// for the records that arrive until the next look.
func (h *History) measure(keep Retention) (s size, err error) {
	err = h.db.View(func(tx *bolt.Tx) error {
		s = size{used: h.used(tx), limit: keep.MaxSize}
		if keep.Room == nil {
			return nil
		}
		if possible := (tx.Size() + max(keep.Room(), 0)) / 10 * 9; s.limit == 0 || possible < s.limit {
			s.limit, s.byDisk = possible, true
		}
		return nil
	})
	h.size.Store(&s)
	return s, err
}

// SizeWarning returns a sentence once the history has four fifths of the size that it may have, or "". It reads memory only.
func (h *History) SizeWarning() string {
	s := h.size.Load()
	if s == nil || s.limit == 0 || s.used < s.limit/5*4 {
		return ""
	}
	remedy := "raise accounting.max_size"
	if s.byDisk {
		remedy = "free space on its disk"
	}
	return fmt.Sprintf("the job history has %d of at most %d MiB, at which old jobs lose their scripts, steps and paths, "+
		"but not their usage: %s", s.used>>20, s.limit>>20, remedy)
}

// shrinker is one run of shrink.
type shrinker struct {
	last   Mark      // the order key of the last record that may change
	newest time.Time // the state may still correct a record that ended later
}

// shrink brings the history to its size as far as it can. kept is the archive's mark, if Retention has one.
func (h *History) shrink(ctx context.Context, keep Retention, kept Mark, now time.Time) error {
	s := shrinker{last: orderKey(h.Index()+1, nil), newest: now.Add(-2 * h.retention)}
	if keep.Kept != nil && bytes.Compare(kept, s.last) < 0 {
		s.last = kept
	}
	for _, stage := range []struct {
		what string
		shed func(tx *bolt.Tx, excess int64) (int, error)
	}{{"scripts and environments", s.shedScripts}, {"steps", s.shedSteps}, {"details of jobs", s.summarize}} {
		total := 0
		for ctx.Err() == nil {
			present, err := h.measure(keep)
			if err != nil {
				return err
			}
			if present.excess() <= 0 {
				break
			}
			n := 0
			err = h.db.Update(func(tx *bolt.Tx) (err error) {
				n, err = stage.shed(tx, present.excess())
				return err
			})
			if err != nil {
				return fmt.Errorf("delete old %s: %w", stage.what, err)
			}
			if n == 0 {
				break
			}
			total += n
		}
		if total > 0 {
			h.logger.Warn("job history is full, old "+stage.what+" deleted", "records", total)
		}
	}
	return nil
}

func (shrinker) shedScripts(tx *bolt.Tx, excess int64) (n int, _ error) {
	scripts := tx.Bucket(bucketScripts).Cursor()
	for key, _ := scripts.First(); key != nil && excess > 0 && n < maxPrune; key, _ = scripts.First() {
		freed, err := dropScript(tx, bytes.Clone(key))
		if err != nil {
			return n, err
		}
		excess -= freed
		n++
	}
	return n, nil
}

func (s shrinker) shedSteps(tx *bolt.Tx, excess int64) (n int, _ error) {
	steps, order := tx.Bucket(bucketSteps), tx.Bucket(bucketStepOrder)
	cursor := order.Cursor()
	for key, _ := cursor.First(); key != nil && excess > 0 && n < maxPrune; key, _ = cursor.First() {
		if bytes.Compare(key, s.last) > 0 {
			break
		}
		key = bytes.Clone(key)
		excess -= int64(len(steps.Get(key[8:])) + 4*len(key))
		if err := errors.Join(steps.Delete(key[8:]), order.Delete(key)); err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

// summarize replaces the oldest records with one chunk.
func (s shrinker) summarize(tx *bolt.Tx, _ int64) (int, error) {
	var jobs []*core.Job
	records, order := tx.Bucket(bucketJobs), tx.Bucket(bucketOrder).Cursor()
	for key, _ := order.First(); key != nil && bytes.Compare(key, s.last) <= 0 && len(jobs) < maxPrune; key, _ = order.Next() {
		job, err := decodeRecord(key[8:], records.Get(key[8:]))
		if err != nil || !bytes.Equal(orderKeyOf(job), key) { // queries report a corrupt record
			continue
		}
		if job.EndedAt.After(s.newest) {
			break
		}
		jobs = append(jobs, job)
	}
	if len(jobs) == 0 {
		return 0, nil
	}
	for _, job := range jobs {
		key := recordKey(job.ID, AttemptOf(job))
		if err := errors.Join(unlink(tx, key, records.Get(key)), records.Delete(key)); err != nil {
			return 0, err
		}
	}
	return len(jobs), putChunk(tx, jobs)
}
