package history

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
)

// CheckCovers returns nil if deleting another history file of the same cluster would lose nothing. Otherwise the error
// names a record that only that file has, or says why it cannot be read.
//
// What retention has deleted counts as covered: all that ended before the latest pruned job, and scripts and steps while
// this history is full. So do the environments for reruns, which controllers never copy.
func (h *History) CheckCovers(ctx context.Context, path string) error {
	old, err := Open(path, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	defer old.Close()
	c := comparison{own: h, old: old, isFull: h.SizeWarning() != ""}
	err = h.db.View(func(tx *bolt.Tx) error {
		c.pruned = readTime(tx, keyPruned)
		return nil
	})
	if err != nil {
		return err
	}
	if err := c.jobs(ctx); err != nil {
		return err
	}
	if err := c.steps(ctx); err != nil {
		return err
	}
	return c.imports(ctx)
}

// comparison is one run of CheckCovers. It reads in short transactions, because a long one holds up the writer. They are
// never nested, or a corrupt page of the old file would be blamed on the own one.
type comparison struct {
	own, old *History
	pruned   time.Time
	isFull   bool
}

func (c comparison) isPruned(end time.Time) bool { return !c.pruned.IsZero() && !end.After(c.pruned) }

// jobs compares the records and summaries, and their scripts.
func (c comparison) jobs(ctx context.Context) error {
	for mark := Mark(nil); ctx.Err() == nil; {
		jobs, next, err := c.old.inOrder(mark, math.MaxUint64-1, maxPrune, failCorrupt)
		if err != nil || len(jobs) == 0 {
			return err
		}
		mark = next
		jobs = slices.DeleteFunc(jobs, func(job *core.Job) bool { return c.isPruned(job.EndedAt) })
		var withoutScript []*core.Job
		err = c.own.db.View(func(tx *bolt.Tx) error {
			withRecord, err := (&summaries{tx: tx}).without(jobs)
			if err != nil {
				return err
			}
			for _, job := range withRecord {
				if !hasRecord(tx, job) {
					return fmt.Errorf("the job history lacks job %s", job.DisplayID())
				}
				if !c.isFull && !hasScript(tx, keyOf(job)) {
					withoutScript = append(withoutScript, job)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		if err := c.checkNoScripts(withoutScript); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// hasRecord reports whether a history has an attempt's record, or a later correction of it.
func hasRecord(tx *bolt.Tx, job *core.Job) bool {
	key := recordKey(job.ID, AttemptOf(job))
	own, err := decodeRecord(key, tx.Bucket(bucketJobs).Get(key))
	return err == nil && own.SubmittedAt.Equal(job.SubmittedAt) && own.ModifyIndex >= job.ModifyIndex
}

// checkNoScripts fails if the old history has the script or the environment of one of the jobs.
func (c comparison) checkNoScripts(jobs []*core.Job) error {
	return c.old.db.View(func(tx *bolt.Tx) error {
		for _, job := range jobs {
			script, err := c.old.readScript(tx, keyOf(job))
			if err != nil {
				return err
			}
			if len(script.GetScript())+len(script.GetEnvironment()) > 0 {
				return fmt.Errorf("the job history lacks the script of job %s", job.DisplayID())
			}
		}
		return nil
	})
}

func (c comparison) steps(ctx context.Context) error {
	if c.isFull {
		return nil
	}
	return c.eachMissing(ctx, bucketSteps, func(key, value []byte) error {
		_, step, err := decodeStep(key, value)
		if err != nil || c.isPruned(step.EndedAt) {
			return err
		}
		return fmt.Errorf("the job history lacks step %d.%s", step.Job, step.ID)
	})
}

func (c comparison) imports(ctx context.Context) error {
	prunedBatches := map[string]bool{} // by number
	err := c.old.db.View(func(tx *bolt.Tx) error {
		return tx.Bucket(bucketBatchEnds).ForEach(func(key, _ []byte) error {
			prunedBatches[string(key[8:])] = c.isPruned(time.Unix(0, int64(number(key[:8]))))
			return nil
		})
	})
	if err != nil {
		return err
	}
	return c.eachMissing(ctx, bucketImported, func(key, value []byte) error {
		if len(value) >= numberBytes && prunedBatches[string(value[:numberBytes])] {
			return nil
		}
		return fmt.Errorf("the job history lacks the imported job %d", number(key[:min(len(key), 8)]))
	})
}

// eachMissing calls judge with the entries of a bucket that only the old history has, until it fails.
func (c comparison) eachMissing(ctx context.Context, bucket []byte, judge func(key, value []byte) error) error {
	type entry struct{ key, value []byte }
	for next := []byte{}; next != nil && ctx.Err() == nil; {
		var page []entry
		err := c.old.db.View(func(tx *bolt.Tx) error {
			cursor := tx.Bucket(bucket).Cursor()
			key, value := cursor.Seek(next)
			for ; key != nil && len(page) < maxPrune; key, value = cursor.Next() {
				page = append(page, entry{bytes.Clone(key), bytes.Clone(value)})
			}
			next = bytes.Clone(key)
			return nil
		})
		if err != nil {
			return err
		}
		err = c.own.db.View(func(tx *bolt.Tx) error {
			page = slices.DeleteFunc(page, func(e entry) bool { return tx.Bucket(bucket).Get(e.key) != nil })
			return nil
		})
		if err != nil {
			return err
		}
		for _, e := range page {
			if err := judge(e.key, e.value); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}
