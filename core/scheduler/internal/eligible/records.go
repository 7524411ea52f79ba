package eligible

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// record caches the facts about one pending job.
type record struct {
	job       *core.Job // nil: a gap, left by a job that is no longer pending
	cohort    *cohort   // nil until the job is first ready
	id        core.JobID
	submitted int64
	until     *time.Time // when the record expires; nil: never
	weight    cluster.Weight
	starts    uint32 // how often the job may start if its cohort can; 0: not ready
	reported  uint32 // the version of the cohort whose reason the job has

	override    int8 // see cluster.Override
	valid       bool
	queued      bool // see HasQueueReason
	unexplained bool // the job has no reason
	recovering  bool // the job may keep the nodes of its last attempt
	withheld    bool // in this cycle; see Table.Withhold
}

// records holds those of all pending jobs, by ID. A pass merges the pending jobs into the list, in place if it can.
type records struct {
	list    []record
	blocks  []block
	owners  []uint32 // by record: the association of its cohort
	choices []uint32 // by record: the choice of its cohort
	gaps    int

	// During a pass.
	before int      // the length of the list at its start
	old    []record // the list at its start
	next   int      // in old
	moved  []record // backs old once an insertion would overwrite it
}

// setJob gives a record the new version of its job.
func (r *record) setJob(job *core.Job) {
	if r.job == nil || r.job.Spec != job.Spec {
		r.cohort = nil
	}
	r.job, r.valid = job, false
}

func (r *records) replace(at uint32, job *core.Job) {
	if r.list[at].job == nil {
		r.gaps--
	}
	r.list[at].setJob(job)
	r.markDirty(at)
}

// add appends the record of a job whose ID is the highest.
func (r *records) add(job *core.Job) {
	if len(r.list)%blockSize == 0 {
		r.blocks = append(r.blocks, block{aging: math.MaxInt64})
	}
	r.list = append(r.list, record{job: job, id: job.ID})
	r.owners = append(r.owners, 0)
	r.choices = append(r.choices, 0)
	r.markDirty(uint32(len(r.list) - 1))
}

// release turns a record into a gap, so that the others keep their positions.
func (r *records) release(at uint32) {
	if old := &r.list[at]; old.job != nil {
		*old = record{id: old.id, submitted: old.submitted}
		r.gaps++
	}
	r.markDirty(at)
}

func (r *records) beginPass() { r.before, r.old, r.next, r.list = len(r.list), r.list, 0, r.list[:0] }

// advance adds the record of the next pending job. It is not valid if the job is new or has changed.
func (r *records) advance(job *core.Job) {
	for r.next < len(r.old) && r.old[r.next].job != job && r.old[r.next].id < job.ID {
		r.next++
	}
	if r.next < len(r.old) && r.old[r.next].job != job && r.old[r.next].id == job.ID {
		r.old[r.next].setJob(job)
	}
	here := len(r.list)
	switch {
	case r.next == len(r.old) || r.old[r.next].job != job:
		if here == r.next && r.next < len(r.old) && len(r.moved) == 0 {
			r.moved = append(r.moved, r.old[r.next:]...)
			r.old, r.next = r.moved, 0
		}
		r.list = append(r.list, record{job: job, id: job.ID})
		return
	case here == r.next && len(r.moved) == 0:
		r.list = r.list[:here+1] // already in place
	default:
		r.list = append(r.list, r.old[r.next])
	}
	r.next++
}

// endPass releases the jobs that are no longer pending.
func (r *records) endPass() {
	if len(r.list) < r.before {
		clear(r.list[len(r.list):r.before])
	}
	r.old, r.moved, r.gaps = nil, nil, 0
}

func (r *records) invalidate() {
	for i := range r.list {
		r.list[i].valid = false
	}
}
