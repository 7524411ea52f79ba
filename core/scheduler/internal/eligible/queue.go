package eligible

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/changes"
)

// Queue is the eligible jobs of one policy. The zero value is ready for Update, which fills the exported fields.
type Queue struct {
	Assessor
	Entries    []Entry // one for each record, by job ID; zero unless the job is eligible
	Priorities *cluster.Priorities
	Groups     Groups
	Backfill   Backfill     // loaded by the caller
	Waits      []core.Wait  // the pending reasons that have changed; later stages add theirs
	Expired    []core.JobID // the jobs that can no longer meet their deadline
	Next       time.Time    // when the next cycle is due at the latest; zero: never
	Carried    []Claim      // the backfill reservations of jobs that now lack licenses
	Kept       []Claim      // the nodes of jobs that were requeued after a fault
	Updates    uint64       // counts calls of Update

	// Unchanged reports that the last Update found the same nodes, running jobs and candidates as the one before,
	// except for their age and fair-share factors.
	Unchanged bool

	changes      changes.Tracker
	records      records
	blocks       []block
	owners       []uint32 // by record: the association of its cohort
	listed       int      // entries that are not zero
	lines        lines
	watches      []limitWatch // by number of the limit
	licensed     []uint32     // the eligible records that take licenses
	capacity     [2]uint64    // the nodes and CPUs by which the records were weighed
	cohorts      cohorts
	associations associations
	claims       claims
	freed        freed
	allowances   []*core.Allowance
	licenses     []licenseClaim
	generation   uint64 // counts resets of the caches
	baseSize     int    // of the caches, after the first pass since their reset
}

// Update assesses the pending jobs of a scope.
func (q *Queue) Update(scope Scope) {
	sameRules, rebuilt := q.begin(scope)
	q.Unchanged = !q.Nodes.Changed && len(q.claims.list)+len(q.freed.list) == 0
	q.Priorities = scope.Source.Priorities(scope.Now)
	if q.Updates++; q.Updates == 1 {
		q.allocate()
	}
	all := !q.readChanges() || !sameRules
	if all {
		q.readAll()
	}
	if rebuilt || q.groundsChanged() || q.cacheSize() > 2*q.baseSize+64 { // the caches also hold results for jobs that are gone
		q.resetCaches()
		q.associations.reset()
		q.Groups.reset()
		q.generation, q.baseSize, q.watches, all = q.generation+1, 0, nil, true
	}
	if capacity := q.Priorities.ClusterSize(); !sameRules || capacity != q.capacity {
		q.records.invalidate()
		q.capacity, all = capacity, true
	}
	if all {
		q.clearEntries()
	}
	q.associations.updatePriorities(q.Priorities)
	q.checkLimits()
	q.checkAllowances()
	q.markAssociations()

	q.Waits, q.Expired, q.Next = q.Waits[:0], q.Expired[:0], time.Time{}
	q.licenses, q.licensed, q.Kept, q.cohorts.live = q.licenses[:0], q.licensed[:0], q.Kept[:0], 0
	if q.visitDirty(); all {
		q.cohorts.prune(q.Updates)
	}
	q.freed = q.newFreed()
	q.keepFreedLicenses()
	q.claimLicenses()
	q.claims = newClaims(q.Carried, q.Kept, scope.Claims)
	q.Unchanged = q.Unchanged && len(q.claims.list)+len(q.freed.list) == 0
	if q.baseSize == 0 {
		q.baseSize = q.cacheSize()
	}
}

func (q *Queue) cacheSize() int {
	return q.Match.CacheSize() + q.Associations() + len(q.Groups.Kinds) + len(q.grounds)
}

// visit brings a record and its bits in its block up to date, and returns its entry.
func (q *Queue) visit(record uint32, arrays *arrayCounts) Entry {
	r := &q.records.list[record]
	if r.job == nil {
		return Entry{}
	}
	b, bit := q.blockOf(record)
	stale := !r.valid || r.until != nil && !q.Now.Before(*r.until)
	if stale {
		submitted := r.submitted
		if q.renew(r, arrays); r.submitted != submitted && (q.Entries[record].Kind != 0 || b.moved&bit != 0) {
			q.lines.ageSorted = false // it has the job by its former time
		}
	}
	if r.until != nil {
		b.timed |= bit
	}
	if !r.valid {
		b.dirty |= bit
	}
	if r.starts == 0 {
		return Entry{}
	}
	c := r.cohort
	if c.update != q.Updates {
		q.refresh(c)
	}
	if r.withheld, q.owners[record] = false, c.association; c.volatile || c.licensed || r.recovering {
		b.dirty |= bit
	}
	if c.reserved {
		b.reserved |= bit
	}
	if c.eligible && !r.queued || !c.eligible && r.reported != c.version {
		b.backlog |= bit
	}
	if !c.eligible && !c.licensed {
		return Entry{}
	}
	e := c.entry
	e.Record, e.Priority = record, q.Priorities.At(r.weight, q.associations.all[c.association].priority)
	if !c.eligible {
		if reached := c.request.reached; reached != nil && reached.Scope == cluster.OfLicense {
			q.noteWaiting(LicenseWait{Rank{c.request.Tier, e.Priority, r.id}, c.request.Spec}, c.request.Takes, false)
		}
		return Entry{}
	}
	b.aging, q.Unchanged = min(b.aging, q.Priorities.AgesAt(r.weight)), q.Unchanged && !stale && !c.volatile
	if c.licensed {
		q.licensed = append(q.licensed, record)
	}
	if r.recovering {
		q.keepNodes(r.job, Rank{c.request.Tier, math.MaxUint32, r.id})
	}
	return e
}

// renew checks whether a job is ready, and notes the reason if it is not.
func (q *Queue) renew(r *record, arrays *arrayCounts) {
	job := r.job
	ready := checkReady(job, q.Now, arrays)
	*r = record{job: job, id: job.ID, cohort: r.cohort, starts: ready.starts, submitted: job.SubmittedAt.UnixMilli()}
	if r.valid = !isThrottledElement(job) && !ready.expired; ready.expired {
		q.Expired = append(q.Expired, job.ID)
	}
	if !ready.until.IsZero() {
		r.until = new(ready.until)
	}
	if ready.starts == 0 {
		r.valid = !q.SetReason(job, ready.reason) && r.valid // renewed until the job has the reason
		return
	}
	if r.cohort == nil {
		r.cohort = q.cohorts.of(job.Spec)
	}
	r.weight = q.Priorities.Weigh(job)
	r.recovering = job.Paused().Recovery.Nodes != ""
	r.queued, r.unexplained = HasQueueReason(job), job.Reason == core.ReasonNone
}

// WakeAt asks for the next cycle no later than at.
func (q *Queue) WakeAt(at time.Time) {
	if q.Next.IsZero() || at.Before(q.Next) {
		q.Next = at
	}
}

// Expand fills c with the job of an entry. A backfill reservation may move it to a partition of another tier.
func (q *Queue) Expand(e *Entry, c *Candidate) {
	r := &q.records.list[e.Record]
	if r.cohort.update != q.Updates && r.cohort.limited {
		q.refresh(r.cohort) // its limits may allow another number of starts
	}
	c.Request, c.Job, c.ID, c.Submitted = r.cohort.request, r.job, r.id, r.submitted
	c.Priority, c.Record, c.Forgoes = e.Priority, e.Record, nil
	if r.cohort.volatile && q.Backfill.Of(r.id) != nil {
		q.Backfill.honour(&q.Assessor, c, q.variantsOf(r.cohort.submitted))
		c.Association = q.associations.of(c.Spec, q.Priorities)
	}
	if c.Count = min(c.Count, r.starts, r.cohort.affordable); len(q.claims.list) > 0 {
		q.avoidClaims(c)
	}
	if len(q.freed.list) > 0 {
		q.avoidFreed(c)
	}
}
