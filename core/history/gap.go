package history

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/state"
)

// The state purges a job some time after its end. A controller that was down for longer, or has just joined, never sees
// that job. Its history then has a gap, which it fills from the other controllers' histories.

var (
	keyWhole = []byte("whole") // index and time of the last entry that was followed without a hole
	keyHole  = []byte("hole")  // index behind which one begins
)

// Other is the history of another controller.
type Other interface {
	// Ended returns the records behind a mark as After does, holes or not.
	Ended(ctx context.Context, after Mark, limit int) ([]*core.Job, Mark, error)
}

const (
	mendEvery = 5 * time.Second
	mendBatch = 1000 // records
)

// gap is what this history may lack.
type gap struct {
	found chan struct{} // has something once there is one; room for one

	storing sync.Mutex // held while the fields and the file are changed, which can take as long as the disk hangs

	mu    sync.Mutex // guards all below; a change needs both locks
	open  bool
	after uint64 // the index behind which it begins
	torn  uint64 // how often something was found missing
}

func (h *gap) get() (after uint64, open bool, torn uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.after, h.open, h.torn
}

// markGap notes that records may be missing behind an index.
func (h *History) markGap(after uint64) error {
	h.hole.storing.Lock()
	defer h.hole.storing.Unlock()
	if h.hole.open {
		after = min(after, h.hole.after)
	}
	err := h.db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket(bucketMeta).Put(keyHole, binary.BigEndian.AppendUint64(nil, after))
	})
	if err != nil {
		return fmt.Errorf("record a gap in the job history: %w", err)
	}
	h.hole.mu.Lock()
	defer h.hole.mu.Unlock()
	h.hole.open, h.hole.after = true, after
	h.hole.torn++
	chans.Notify(h.hole.found)
	return nil
}

// closeGap undoes tear unless something more was found missing since.
func (h *History) closeGap(torn uint64) error {
	h.hole.storing.Lock()
	defer h.hole.storing.Unlock()
	if h.hole.torn != torn {
		return nil
	}
	err := h.db.Update(func(tx *bolt.Tx) error { return tx.Bucket(bucketMeta).Delete(keyHole) })
	if err == nil {
		h.hole.mu.Lock()
		defer h.hole.mu.Unlock()
		h.hole.open = false
	}
	return err
}

// position is up to where the state was followed, and when that was by the leader's clock.
type position struct {
	index uint64
	at    time.Time
}

// findGap compares a view with the one that was followed last, and marks a gap if the state may have dropped
// a job or a step in between.
func (f *writer) findGap(view *state.View) error {
	recent := view.Time().Sub(f.complete.at) < f.history.retention
	nothingDropped := recent && !view.DroppedStepsSince(f.complete.index)
	if view.Index() <= f.complete.index || nothingDropped {
		return nil
	}
	return f.history.markGap(f.complete.index)
}

// Mend fills holes from the histories of others until ctx is done. others returns all that there are; one of them must
// answer, or there must be none. That one may lack records too, so the rest are asked until they have answered. An Other
// that implements [fmt.Stringer] is recognised by that name, and answers only once.
func (h *History) Mend(ctx context.Context, others func() []Other) error {
	unanswered := map[string]uint64{}
	for {
		if _, open, _ := h.hole.get(); open || len(unanswered) > 0 {
			if err := h.repairOnce(ctx, others(), unanswered); err != nil && ctx.Err() == nil {
				h.logger.Warn("job history may lack jobs that finished while this controller was down, retrying", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-h.hole.found:
		case <-time.After(retry.UntilTick(mendEvery)):
		}
	}
}

// repairOnce asks all others if there is a hole, and else those in unanswered, which has the index to ask them from.
func (h *History) repairOnce(ctx context.Context, others []Other, unanswered map[string]uint64) error {
	after, open, torn := h.hole.get()
	answered, filled, before := len(others) == 0 && ctx.Err() == nil, 0, maps.Clone(unanswered)
	clear(unanswered)
	var trouble error
	for _, other := range others {
		from, due := before[nameOf(other)]
		if open && (!due || after < from) {
			from, due = after, true
		}
		if !due {
			continue
		}
		n, err := h.fill(ctx, other, from)
		filled += n
		if err != nil {
			trouble, unanswered[nameOf(other)] = err, from
			continue
		}
		answered = true
	}
	if filled > 0 && answered {
		h.logger.Info("job history gap filled from other controllers", "records", filled)
	}
	switch {
	case !open:
		return nil
	case !answered:
		return trouble
	}
	return h.closeGap(torn)
}

func nameOf(other Other) string {
	if named, ok := other.(fmt.Stringer); ok {
		return named.String()
	}
	return ""
}

// fill takes over what another history has behind an index, and returns how much that was.
func (h *History) fill(ctx context.Context, other Other, after uint64) (records int, err error) {
	if steps, ok := other.(OtherSteps); ok {
		if err := h.fillSteps(ctx, steps, after); err != nil {
			return 0, err
		}
	}
	mark := Mark(binary.BigEndian.AppendUint64(nil, after+1))
	for {
		jobs, next, err := other.Ended(ctx, mark, mendBatch)
		if err != nil {
			return records, err
		}
		if len(jobs) == 0 {
			return records, nil
		}
		err = h.db.Update(func(tx *bolt.Tx) (err error) {
			if jobs, err = (&summaries{tx: tx}).without(jobs); err != nil {
				return err
			}
			for _, job := range jobs {
				if err := putUnlessOutdated(tx, job); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return records, fmt.Errorf("write %d finished jobs from another controller's history: %w", len(jobs), err)
		}
		if peer, ok := other.(Peer); ok {
			if err := h.fillScripts(ctx, peer, jobs); err != nil {
				return records, err
			}
		}
		records, mark = records+len(jobs), next
	}
}

// putUnlessOutdated is put for the record of another history, which may not have a later correction yet.
func putUnlessOutdated(tx *bolt.Tx, job *core.Job) error {
	key := recordKey(job.ID, AttemptOf(job))
	if own, err := decodeRecord(key, tx.Bucket(bucketJobs).Get(key)); err == nil && own.ModifyIndex > job.ModifyIndex {
		return nil
	}
	return put(tx, job)
}
