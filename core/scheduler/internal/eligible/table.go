package eligible

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/changes"
	"github.com/rowelhq/rowel/core/state"
)

// Entry is an eligible job. The zero value stands for a job that is not eligible.
type Entry struct {
	Record      uint32 // the job's position in Queue.Entries
	Priority    uint32 // current after Queue.Lines, and after Update for a job that was removed or withheld
	Kind        uint32 // in Groups; never 0 for an eligible job
	Association uint32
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

// allocate saves a new leader from growing its buffers step by step to the length of the queue.
func (q *Queue) allocate() {
	n := 0
	for job := range q.Source.Pending() {
		if q.Partitions == nil || q.Has(job.Spec) {
			n++
		}
	}
	q.records.list = make([]record, 0, n+n/12)
}

// Len returns the number of eligible jobs.
func (q *Queue) Len() int { return q.listed }

// setEntry replaces the entry of a record.
func (q *Queue) setEntry(record uint32, e Entry) {
	old := q.Entries[record]
	if old == e {
		return
	}
	if q.Entries[record] = e; regroups(old, e) {
		q.Unchanged = false
		q.count(old, -1)
		q.count(e, 1)
	}
	if b, bit := q.blockOf(record); q.lines.prioritySorted && b.moved&bit == 0 {
		old.Record = record
		b.moved, q.lines.moves = b.moved|bit, append(q.lines.moves, old)
	}
}

// regroups reports whether two entries of a record differ in more than their priority.
func regroups(old, e Entry) bool { return old.Kind != e.Kind || old.Association != e.Association }

func (q *Queue) count(e Entry, change int) {
	if e.Kind != 0 {
		q.listed += change
		q.Groups.Jobs[e.Kind] += uint32(change)
		q.associations.jobs[e.Association] += uint32(change)
	}
}

// Remove makes a job ineligible until the next Update.
func (q *Queue) Remove(record uint32) {
	q.setEntry(record, Entry{})
	q.markDirty(record)
}

// Withhold notes that a gate keeps the job of a record pending in this cycle, so that it keeps the gate's reason.
func (q *Queue) Withhold(record uint32) {
	q.records.list[record].withheld = true
	q.markDirty(record)
}

// Find returns the record of a job, or where it would be. A job that is no longer pending may still have one.
func (q *Queue) Find(id core.JobID) (record uint32, found bool) {
	list := q.records.list
	at, found := sort.Find(len(list), func(at int) int { return cmp.Compare(id, list[at].id) })
	return uint32(at), found
}

// JobsByAssociation returns the number of eligible jobs in each association. The caller must not change it.
func (q *Queue) JobsByAssociation() []uint32 { return q.associations.jobs }

// Associations returns the number of associations.
func (q *Queue) Associations() int { return len(q.associations.all) }

// ID returns the ID of an entry's job.
func (q *Queue) ID(e *Entry) core.JobID { return q.records.list[e.Record].id }

// Takes returns the amounts by which one start of an eligible job uses each limit.
func (q *Queue) Takes(record uint32) []cluster.Take {
	return q.records.list[record].cohort.request.Takes
}
