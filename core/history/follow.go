package history

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

const (
	// commitInterval is the shortest time between two commits, each of which costs an fsync.
	commitInterval = 250 * time.Millisecond

	// maxCommit bounds the records of one transaction, and with it its memory.
	maxCommit = 10_000

	// A write that fails, as on a full disk, is retried after firstRetry, and the delay doubles up to lastRetry.
	firstRetry = time.Second
	lastRetry  = 30 * time.Second
)

// Run follows the state and writes each finished job, on leaders and followers alike, until ctx is done. It then
// returns nil. view returns the newest state and must not block.
//
// It begins with all finished jobs of the state, which is correct after a restart, a replayed log and a restored backup
// alike; a record that is already stored costs a comparison. A failing disk delays the history and loses nothing,
// because the state purges no job that the history lacks: Run logs, waits and retries.
func (h *History) Run(ctx context.Context, view func() *state.View) error {
	f := writer{history: h, complete: h.complete}
	for {
		now := view()
		if err := f.catchUp(ctx, now); err != nil {
			return nil // ctx is done: the next Run begins from what is on disk
		}
		if !chans.Await(ctx, now.Changed()) {
			return nil
		}
		if !retry.Sleep(ctx, time.Until(f.committed.Add(commitInterval))) {
			return nil
		}
	}
}

// writer is the state of one Run, used by its goroutine only. Views are immutable, so it shares nothing with Apply. It
// publishes its progress in History.index, up to which the leader may purge jobs from the state.
type writer struct {
	history   *History
	seen      uint64    // all jobs that ended up to this index are on disk; 0: unknown
	committed time.Time // when the last commit was done
	complete  position  // the newest view up to which the history has no gap

	previous *state.View // the view that was written last, or nil
}

// catchUp writes what ended between the index seen and the view's. It fails only when
// ctx is done.
func (f *writer) catchUp(ctx context.Context, view *state.View) error {
	backoff := retry.New(firstRetry, lastRetry, retry.HalfJitter)
	for {
		watchdog.Busy(ctx)
		_ = f.history.Err() // finds a truncated file for WriteErr, also while no job ends
		err := f.write(view, maxCommit)
		watchdog.Idle(ctx)
		if err == nil {
			f.history.failed.Store(nil)
			return nil
		}
		f.history.failed.Store(&err)
		delay := backoff.Next()
		f.history.logger.Warn("job history is behind: its file cannot be written", "error", err, "index", f.history.Index(), "duration", delay)
		if !retry.Sleep(ctx, delay) {
			return ctx.Err()
		}
	}
}

// write commits the jobs that ended since the index seen, at most atOnce in one transaction.
func (f *writer) write(view *state.View, atOnce int) error {
	if view.Index() < f.seen {
		f.seen = 0 // the state was restored from a backup
	}
	if err := f.findGap(view); err != nil {
		return err
	}
	jobs, steps := f.ended(view), slices.Collect(view.StepsSince(f.seen)) // the state bounds the steps
	for len(jobs) > atOnce {
		if err := f.commit(view, jobs[:atOnce], steps, min(f.seen, f.history.Index())); err != nil {
			return err
		}
		jobs, steps = jobs[atOnce:], nil
	}
	if view.Index() > f.complete.index {
		f.complete = position{view.Index(), view.Time()}
	}
	if len(jobs)+len(steps) > 0 {
		if err := f.commit(view, jobs, steps, view.Index()); err != nil {
			return err
		}
	}
	f.seen, f.previous = view.Index(), view
	f.history.index.Store(f.seen)
	return nil
}

// ended collects the jobs of view that ended since the index seen.
func (f *writer) ended(view *state.View) []*core.Job {
	candidates := view.Terminal()
	if f.seen > 0 {
		candidates = view.JobsModifiedSince(f.seen)
	}
	jobs := slices.Collect(view.AttemptsEndedSince(f.seen))
	for job := range candidates {
		if job.State.Terminal() {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// commit writes records and, in the same transaction, the index that they complete.
func (f *writer) commit(view *state.View, jobs []*core.Job, steps []core.StepBatch, index uint64) error {
	var added []core.JobState
	var missed uint64
	err := f.history.db.Update(func(tx *bolt.Tx) (err error) {
		jobs, err := (&summaries{tx: tx}).without(jobs) // a replayed log ends them again
		if err != nil {
			return err
		}
		added = newStates(tx, jobs)
		if missed, err = putPayloads(tx, jobs, view, f.previous); err != nil {
			return err
		}
		if err := putSteps(tx, steps); err != nil {
			return err
		}
		for _, job := range jobs {
			if err := put(tx, job); err != nil {
				return err
			}
		}
		meta := tx.Bucket(bucketMeta)
		whole := binary.BigEndian.AppendUint64(nil, min(index, f.complete.index))
		if err := meta.Put(keyWhole, binary.BigEndian.AppendUint64(whole, uint64(f.complete.at.UnixNano()))); err != nil {
			return err
		}
		return meta.Put(keyIndex, binary.BigEndian.AppendUint64(nil, index))
	})
	if err != nil {
		return fmt.Errorf("write %d finished jobs up to index %d: %w", len(jobs), index, err)
	}
	f.committed = time.Now()
	f.history.ended.add(added)
	if missed > 0 { // another controller may have seen the scripts in time
		return f.history.markGap(missed - 1)
	}
	return nil
}
