package eligible

import (
	"math"
	"math/bits"
	"slices"
	"time"
)

// An Update visits only the dirty records. A record becomes dirty when its job changes, when its begin time or deadline
// is due, and when a limit of its association may block or free it. It stays dirty while its assessment depends on
// anything else. Marking too many records changes no result.

const blockSize = 64

// block summarizes consecutive records, with one bit for each.
type block struct {
	dirty    uint64
	timed    uint64 // record.until is set
	reserved uint64 // see cohort.reserved
	backlog  uint64 // SetBacklogReasons must look at the job
	moved    uint64 // see lines.moves

	until *time.Time // the earliest of the records'
	aging int64      // no age factor changes before this time, in Unix nanoseconds
}

func (q *Queue) blockOf(record uint32) (_ *block, bit uint64) {
	return &q.blocks[record/blockSize], 1 << (record % blockSize)
}

func (q *Queue) markDirty(record uint32) {
	b, bit := q.blockOf(record)
	b.dirty |= bit
}

func (q *Queue) markAll() {
	q.Unchanged = false
	for i := range q.blocks {
		q.blocks[i].dirty = math.MaxUint64
	}
}

// markAssociations marks the records of the associations that have changed.
func (q *Queue) markAssociations() {
	changed := q.associations.changed
	if !slices.Contains(changed, true) {
		return
	}
	for record, association := range q.owners {
		if changed[association] {
			q.markDirty(uint32(record))
		}
	}
	clear(changed)
}

// visitDirty visits the dirty records by ID.
func (q *Queue) visitDirty() {
	arrays := arrayCounts{source: q.Source}
	for i := range q.blocks {
		b, first := &q.blocks[i], i*blockSize
		if b.until != nil && !q.Now.Before(*b.until) {
			b.dirty |= b.timed
		}
		if b.dirty != 0 {
			dirty := b.dirty & (1<<min(len(q.Entries)-first, blockSize) - 1)
			b.dirty, b.timed, b.backlog, b.until = 0, b.timed&^dirty, b.backlog&^dirty, nil
			b.reserved &^= dirty
			for ; dirty != 0; dirty &= dirty - 1 {
				record := uint32(first + bits.TrailingZeros64(dirty))
				q.setEntry(record, q.visit(record, &arrays))
			}
			for timed := b.timed; timed != 0; timed &= timed - 1 {
				if until := q.records.list[first+bits.TrailingZeros64(timed)].until; b.until == nil || until.Before(*b.until) {
					b.until = until
				}
			}
		}
		if q.Timed = q.Timed || b.reserved != 0; b.until != nil {
			q.WakeAt(*b.until)
		}
	}
}
