package eligible

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/changes"
	"github.com/rowelhq/rowel/core/state"
)

// Entry is an eligible job. The zero value stands for a job that is not eligible.
type Entry struct {
	Record      uint32 // the job's position in Table.Entries
	Priority    uint32 // current after Table.Lines, and after Update for a job that was removed or withheld
	Kind        uint32 // in Groups; never 0 for an eligible job
	Association uint32
}

// Table holds a record for each pending job, and an entry for each that is eligible. It follows the state and keeps the
// entries in order. The Queue decides which jobs are eligible.
type Table struct {
	Entries    []Entry // one for each record, by job ID; zero unless the job is eligible
	Priorities *cluster.Priorities
	Groups     Groups

	// Unchanged reports that the last Update found the same nodes, running jobs and candidates as the one before,
	// except for their age and fair-share factors.
	Unchanged bool

	changes      changes.Tracker
	records      records
	associations associations
	lines        lines
	listed       int       // entries that are not zero
	now          time.Time // of the last Update
}

// readChanges updates the records of the jobs that have changed. If it reports false, readAll must follow.
func (t *Table) readChanges(scope *Scope) bool {
	view, tracked := scope.Source.(*state.View)
	if !tracked {
		t.changes = changes.Tracker{}
		return false
	}
	jobs, ok := t.changes.Next(view)
	for _, job := range jobs {
		record, known := t.Find(job.ID)
		pending := job.State == core.JobPending
		t.Unchanged = t.Unchanged && pending
		switch wanted := pending && scope.wants(job); {
		case wanted && known:
			t.records.replace(record, job)
		case known:
			t.records.release(record)
		case !wanted:
		case int(record) < len(t.Entries): // a requeued job, for which there is no gap
			return false
		default:
			t.records.add(job)
			t.Entries = append(t.Entries, Entry{})
		}
	}
	return ok && t.records.gaps <= len(t.Entries)/16+blockSize
}

// readAll updates the records from all pending jobs, and closes their gaps. clearEntries must follow.
func (t *Table) readAll(scope *Scope) {
	t.records.beginPass()
	for job := range scope.Source.Pending() {
		if scope.wants(job) {
			t.records.advance(job)
		}
	}
	t.records.endPass()
	if list := t.records.list; cap(list) > 4*len(list)+4096 { // a long queue has drained
		t.records = records{list: slices.Clone(list)}
		t.Entries = nil
		t.lines = lines{}
	}
}

// clearEntries makes all records dirty and ineligible.
func (t *Table) clearEntries() {
	t.records.resetBlocks()
	t.Entries = buffer.Zeroed(slices.Grow(t.Entries[:0], cap(t.records.list)), len(t.records.list))
	t.listed, t.Unchanged = 0, false
	t.lines.prioritySorted, t.lines.ageSorted, t.lines.moves = false, false, t.lines.moves[:0]
	clear(t.Groups.Jobs)
	clear(t.associations.jobs)
	clear(t.associations.shifted)
}

// allocate saves a new leader from growing its buffers step by step to the length of the queue.
func (t *Table) allocate(scope *Scope) {
	n := 0
	for job := range scope.Source.Pending() {
		if scope.wants(job) {
			n++
		}
	}
	t.records.list = make([]record, 0, n+n/12)
}

// Len returns the number of eligible jobs.
func (t *Table) Len() int { return t.listed }

// setEntry replaces the entry of a record.
func (t *Table) setEntry(record uint32, e Entry) {
	old := t.Entries[record]
	if old == e {
		return
	}
	t.Entries[record] = e
	if regroups(old, e) {
		t.Unchanged = false
		t.count(old, -1)
		t.count(e, 1)
	}
	if b, bit := t.records.blockOf(record); t.lines.prioritySorted && b.moved&bit == 0 {
		old.Record = record
		b.moved = b.moved | bit
		t.lines.moves = append(t.lines.moves, old)
	}
}

// regroups reports whether two entries of a record differ in more than their priority.
func regroups(old, e Entry) bool { return old.Kind != e.Kind || old.Association != e.Association }

func (t *Table) count(e Entry, change int) {
	if e.Kind != 0 {
		t.listed += change
		t.Groups.Jobs[e.Kind] += uint32(change)
		t.associations.jobs[e.Association] += uint32(change)
	}
}

// Remove makes a job ineligible until the next Update.
func (t *Table) Remove(record uint32) {
	t.setEntry(record, Entry{})
	t.records.markDirty(record)
}

// Withhold notes that a gate keeps the job of a record pending in this cycle, so that it keeps the gate's reason.
func (t *Table) Withhold(record uint32) {
	t.records.list[record].withheld = true
	t.records.markDirty(record)
}

// Find returns the record of a job, or where it would be. A job that is no longer pending may still have one.
func (t *Table) Find(id core.JobID) (record uint32, found bool) {
	list := t.records.list
	at, found := sort.Find(len(list), func(at int) int { return cmp.Compare(id, list[at].id) })
	return uint32(at), found
}

// JobsByAssociation returns the number of eligible jobs in each association. The caller must not change it.
func (t *Table) JobsByAssociation() []uint32 { return t.associations.jobs }

// Associations returns the number of associations.
func (t *Table) Associations() int { return len(t.associations.all) }

// ID returns the ID of an entry's job.
func (t *Table) ID(e *Entry) core.JobID { return t.records.list[e.Record].id }

// Job returns the job of an eligible record.
func (t *Table) Job(record uint32) *core.Job { return t.records.list[record].job }

// Takes returns the amounts by which one start of an eligible job uses each limit.
func (t *Table) Takes(record uint32) []cluster.Take {
	return t.records.list[record].cohort.request.Takes
}
