package history

import (
	"bytes"
	"encoding/binary"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
)

// Mark is a position in the order in which jobs ended.
type Mark = core.HistoryCursor

// After returns at most limit records that follow a mark, and the mark of the last. It returns only records that no
// later one can precede. At the end it returns none, and the same mark. Unreadable records are left out; queries report
// them.
func (h *History) After(mark Mark, limit int) (jobs []*core.Job, next Mark, err error) {
	return h.inOrder(mark, h.completeIndex(), limit, skipCorrupt)
}

// completeIndex is Index, or the index before an open hole.
func (h *History) completeIndex() uint64 {
	last := h.Index()
	if after, open, _ := h.hole.get(); open {
		last = min(last, after)
	}
	return last
}

// Ended is After for another history that has a hole: it gives what there is.
func (h *History) Ended(mark Mark, limit int) (jobs []*core.Job, next Mark, err error) {
	return h.inOrder(mark, h.Index(), limit, skipCorrupt)
}

// onCorrupt says what a scan does at a record that it cannot read.
type onCorrupt bool

const skipCorrupt, failCorrupt onCorrupt = false, true

// inOrder returns what is behind a mark, up to the entry with an index.
func (h *History) inOrder(mark Mark, last uint64, limit int, mode onCorrupt) (jobs []*core.Job, next Mark, err error) {
	end := binary.BigEndian.AppendUint64(nil, last+1)
	next = mark
	err = h.db.View(func(tx *bolt.Tx) error {
		records, order := tx.Bucket(bucketJobs), tx.Bucket(bucketOrder).Cursor()
		key, _ := order.Seek(mark)
		if bytes.Equal(key, mark) {
			key, _ = order.Next()
		}
		for ; key != nil && bytes.Compare(key, end) < 0 && len(jobs) < limit; key, _ = order.Next() {
			next = bytes.Clone(key)
			value := records.Get(key[8:])
			job, err := decodeRecord(key[8:], value)
			if err != nil && value != nil && mode == failCorrupt {
				return h.corruptAt(key[8:], err)
			}
			if err == nil && job.ModifyIndex == binary.BigEndian.Uint64(key) {
				jobs = append(jobs, job)
			}
		}
		jobs, err = mergeSummaries(tx, jobs, mark, end, limit)
		if n := len(jobs); n > 0 && (n == limit || bytes.Compare(orderKeyOf(jobs[n-1]), next) > 0) {
			next = orderKeyOf(jobs[n-1])
		}
		return err
	})
	if err != nil {
		return nil, mark, fmt.Errorf("read job history in order: %w", err)
	}
	return jobs, next, nil
}
