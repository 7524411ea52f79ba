package eligible

import (
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/changes"
	"github.com/rowelhq/rowel/core/state"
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

// readChanges updates the records of the jobs that have changed. If it reports false, readAll must follow.
func (q *Queue) readChanges() bool {
	view, tracked := q.Source.(*state.View)
	if !tracked {
		q.changes = changes.Tracker{}
		return false
	}
	jobs, ok := q.changes.Next(view)
	for _, job := range jobs {
		record, known := q.Find(job.ID)
		pending := job.State == core.JobPending
		q.Unchanged = q.Unchanged && pending
		switch wanted := pending && (q.Partitions == nil || q.Has(job.Spec)); {
		case wanted && known:
			q.records.replace(record, job)
		case known:
			q.records.release(record)
		case !wanted:
			continue
		case int(record) < len(q.Entries): // a requeued job, for which there is no gap
			return false
		default:
			q.appendRecord(job)
		}
		q.markDirty(record)
	}
	n := len(q.Entries)
	return ok && q.records.gaps <= n/16+blockSize && len(q.cohorts.known) <= 3*n+2*blockSize
}

func (q *Queue) appendRecord(job *core.Job) {
	if len(q.Entries)%blockSize == 0 {
		q.blocks = append(q.blocks, block{aging: math.MaxInt64})
	}
	q.records.list = append(q.records.list, record{job: job, id: job.ID})
	q.Entries, q.owners = append(q.Entries, Entry{}), append(q.owners, 0)
}

// readAll updates the records from all pending jobs, and closes their gaps. clearEntries must follow.
func (q *Queue) readAll() {
	q.records.beginPass()
	for job := range q.Source.Pending() {
		if q.Partitions == nil || q.Has(job.Spec) {
			q.records.advance(job)
		}
	}
	q.records.endPass()
	if list := q.records.list; cap(list) > 4*len(list)+4096 { // a long queue has drained
		q.records.list, q.Entries, q.owners, q.lines = slices.Clone(list), nil, nil, lines{}
	}
}

// clearEntries makes all records dirty and ineligible.
func (q *Queue) clearEntries() {
	n, room := len(q.records.list), cap(q.records.list)
	q.Entries, q.owners = buffer.Zeroed(slices.Grow(q.Entries[:0], room), n), buffer.Zeroed(slices.Grow(q.owners[:0], room), n)
	q.blocks, q.listed = buffer.Zeroed(q.blocks, (n+blockSize-1)/blockSize), 0
	q.lines.prioritySorted, q.lines.ageSorted, q.lines.moves = false, false, q.lines.moves[:0]
	clear(q.Groups.Jobs)
	clear(q.associations.jobs)
	clear(q.associations.shifted)
	for i := range q.blocks {
		q.blocks[i].aging = math.MaxInt64
	}
	q.markAll()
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

// reprice applies the current age and fair-share factors to the entries that Update has not visited.
func (q *Queue) reprice() {
	as, now := &q.associations, q.Now.UnixNano()
	shifted := slices.Contains(as.shifted, true)
	for i := range q.blocks {
		b := &q.blocks[i]
		aged := b.aging <= now
		if aged {
			b.aging = math.MaxInt64
		} else if !shifted {
			continue
		}
		for at, owner := range q.owners[i*blockSize : min((i+1)*blockSize, len(q.owners))] {
			record := uint32(i*blockSize + at)
			if !aged && !as.shifted[owner] || q.Entries[record].Kind == 0 {
				continue
			}
			e, weight := q.Entries[record], q.records.list[record].weight
			e.Priority = q.Priorities.At(weight, as.all[owner].priority)
			if q.setEntry(record, e); aged {
				b.aging = min(b.aging, q.Priorities.AgesAt(weight))
			}
		}
	}
	clear(as.shifted)
}

// limitWatch follows a limit on which cached assessments depend.
type limitWatch struct {
	limit        *cluster.Limit // nil: none do
	left         uint64         // at the last Update
	largest      uint64         // of the amounts that one start takes
	associations []uint32
}

// watchLimits notes that an association's jobs depend on some limits, whose usage must be loaded.
func (q *Queue) watchLimits(association uint32, takes []cluster.Take) {
	watched := &q.associations.all[association].limits
	for _, take := range takes {
		for int(take.Number) >= len(q.watches) {
			q.watches = append(q.watches, limitWatch{})
		}
		w := &q.watches[take.Number]
		w.limit, w.left, w.largest = take.Limit, q.Limits.Usage.Left(take.Limit), max(w.largest, take.Amount)
		if !slices.Contains(*watched, take.Number) {
			*watched, w.associations = append(*watched, take.Number), append(w.associations, association)
		}
	}
}

// checkLimits loads the usage of the watched limits, and notes the associations in which it may block or free a job.
func (q *Queue) checkLimits() {
	for i := range q.watches {
		w := &q.watches[i]
		if w.limit == nil {
			continue
		}
		q.Limits.load(w.limit)
		left := q.Limits.Usage.Left(w.limit)
		if left != w.left && min(left, w.left) < w.largest {
			for _, association := range w.associations {
				q.associations.changed[association] = true
			}
		}
		q.Unchanged, w.left = q.Unchanged && left == w.left, left
	}
}
