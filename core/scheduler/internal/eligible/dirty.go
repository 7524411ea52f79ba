package eligible

import (
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
)

// An Update visits only the dirty records. A record becomes dirty when its job changes, when its begin time or deadline
// is due, when a limit of its association may block or free it, and when its variants change their order. It stays
// dirty while its assessment depends on anything else. Marking too many records changes no result.

const blockSize = 64

// block summarizes consecutive records, with one bit for each.
type block struct {
	dirty    uint64
	timed    uint64 // record.until is set
	reserved uint64 // see cohort.reserved
	backlog  uint64 // SetBacklogReasons must look at the job
	moved    uint64 // see lines.moves

	until time.Time // the earliest of the records', if timed is not 0
	aging int64     // no age factor changes before this time, in Unix nanoseconds
}

// marks are the bits of a block that follow from a record's assessment.
type marks struct{ dirty, reserved, backlog bool }

func (r *records) blockOf(record uint32) (_ *block, bit uint64) {
	return &r.blocks[record/blockSize], 1 << (record % blockSize)
}

func (r *records) markDirty(record uint32) {
	b, bit := r.blockOf(record)
	b.dirty |= bit
}

func (r *records) markAll() {
	for i := range r.blocks {
		r.blocks[i].dirty = math.MaxUint64
	}
}

// markBy marks the records whose association or choice has changed, and clears those flags.
func (r *records) markBy(numbers []uint32, changed []bool) {
	if !slices.Contains(changed, true) {
		return
	}
	for record, number := range numbers {
		if changed[number] {
			r.markDirty(uint32(record))
		}
	}
	clear(changed)
}

// resetBlocks gives the list new blocks, with all records dirty.
func (r *records) resetBlocks() {
	r.owners = buffer.Zeroed(slices.Grow(r.owners[:0], cap(r.list)), len(r.list))
	r.choices = buffer.Zeroed(slices.Grow(r.choices[:0], cap(r.list)), len(r.list))
	r.blocks = buffer.Resize(r.blocks, (len(r.list)+blockSize-1)/blockSize)
	for i := range r.blocks {
		r.blocks[i] = block{dirty: math.MaxUint64, aging: math.MaxInt64}
	}
}

// noteAging notes when the age factor of a record next changes, in Unix nanoseconds.
func (r *records) noteAging(record uint32, at int64) {
	b, _ := r.blockOf(record)
	b.aging = min(b.aging, at)
}

// visitDirty visits the dirty and the expired records by ID. It returns when the next record expires, or the zero time,
// and whether any is reserved.
func (r *records) visitDirty(now time.Time, visit func(record uint32) marks) (next time.Time, reserved bool) {
	for i := range r.blocks {
		b := &r.blocks[i]
		if b.timed != 0 && !now.Before(b.until) {
			b.dirty |= b.timed
		}
		if b.dirty != 0 {
			r.visitBlock(b, i*blockSize, visit)
		}
		if b.timed != 0 && (next.IsZero() || b.until.Before(next)) {
			next = b.until
		}
		reserved = reserved || b.reserved != 0
	}
	return next, reserved
}

func (r *records) visitBlock(b *block, first int, visit func(record uint32) marks) {
	dirty := b.dirty & (1<<min(len(r.list)-first, blockSize) - 1)
	b.dirty = 0
	b.timed = b.timed &^ dirty
	b.reserved = b.reserved &^ dirty
	b.backlog = b.backlog &^ dirty
	for ; dirty != 0; dirty &= dirty - 1 {
		at := bits.TrailingZeros64(dirty)
		m := visit(uint32(first + at))
		b.dirty |= bitIf(m.dirty, at)
		b.reserved |= bitIf(m.reserved, at)
		b.backlog |= bitIf(m.backlog, at)
		b.timed |= bitIf(r.list[first+at].until != nil, at)
	}
	for timed := b.timed; timed != 0; timed &= timed - 1 {
		if until := r.list[first+bits.TrailingZeros64(timed)].until; timed == b.timed || until.Before(b.until) {
			b.until = *until
		}
	}
}

func bitIf(set bool, at int) uint64 {
	if set {
		return 1 << at
	}
	return 0
}

// backlog yields the records with that mark, the newest first.
func (r *records) backlog(yield func(record uint32) bool) {
	for i := len(r.blocks) - 1; i >= 0; i-- {
		for left := r.blocks[i].backlog; left != 0; {
			at := bits.Len64(left) - 1
			left &^= 1 << at
			if !yield(uint32(i*blockSize + at)) {
				return
			}
		}
	}
}

func (r *records) clearBacklog(record uint32) {
	b, bit := r.blockOf(record)
	b.backlog &^= bit
}
