package eligible

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Entry is an eligible job. It repeats the values that select the window, so that a pass over the queue reads memory in
// sequence.
type Entry struct {
	Record      uint32 // the job's position among all pending jobs
	Tier        uint32
	Priority    uint32
	Set         uint32
	Association uint32
	Memory      uint32 // MiB per node
	TimeLimit   uint32
	Footprint   uint32 // in Groups
	Bucket      uint32
	Fits        bool // set by package window: the job could start now if it were alone
}

// Queue is the eligible jobs of one policy. The zero value is ready for Update, which fills the exported fields.
type Queue struct {
	Assessor
	Entries    []Entry // by job ID
	Priorities *cluster.Priorities
	Groups     Groups
	Backfill   Backfill     // loaded by the caller
	Waits      []core.Wait  // the pending reasons that have changed; later stages add theirs
	Expired    []core.JobID // the jobs that can no longer meet their deadline
	Next       time.Time    // when the next cycle is due at the latest; zero: never
	Carried    []Claim      // the backfill reservations of jobs that now lack licenses
	Kept       []Claim      // the nodes of jobs that were requeued after a fault
	Updates    uint64       // counts calls of Update

	records      records
	cohorts      cohorts
	associations associations
	claims       claims
	allowances   allowances // nil: there are none
	licenses     []licenseClaim
	generation   uint64 // counts resets of the caches
	baseSize     int    // of the caches, after the first pass since their reset
}

// Update assesses the pending jobs of a scope.
func (q *Queue) Update(scope Scope) {
	sameRules, rebuilt := q.begin(scope)
	q.Priorities = scope.Source.Priorities(scope.Now)
	q.associations.updatePriorities(q.Priorities)
	if rebuilt || q.cacheSize() > 2*q.baseSize+64 { // the caches also hold results for jobs that are gone
		q.resetCaches()
		q.associations.reset()
		q.Groups.reset()
		q.generation, q.baseSize = q.generation+1, 0
	}
	// Only the job size factor makes a record depend on the nodes. They change in every cycle while agents reconnect.
	if !sameRules || rebuilt && q.Priorities.Weights().JobSize > 0 {
		q.records.invalidate()
	}
	if q.Updates++; q.Updates == 1 {
		q.allocate()
	}
	q.allowances = allowancesIn(scope.Source)
	q.collect()
	q.claimLicenses()
	q.claims = newClaims(q.Carried, q.Kept, scope.Claims)
	if q.baseSize == 0 {
		q.baseSize = q.cacheSize()
	}
}

func (q *Queue) cacheSize() int { return q.Match.CacheSize() + q.Associations() + q.Groups.Buckets() }

// allocate saves a new leader from growing its buffers step by step to the length of the queue.
func (q *Queue) allocate() {
	n := 0
	for job := range q.Source.Pending() {
		if q.Partitions == nil || q.Has(job.Spec) {
			n++
		}
	}
	q.records.list, q.Entries = make([]record, 0, n+n/8), make([]Entry, 0, n+n/8)
}

func (q *Queue) collect() {
	q.Entries, q.Waits, q.Expired, q.Next = q.Entries[:0], q.Waits[:0], q.Expired[:0], time.Time{}
	q.licenses, q.Kept = q.licenses[:0], q.Kept[:0]
	arrays := arrayCounts{source: q.Source}
	q.records.beginPass()
	for job := range q.Source.Pending() {
		if q.Partitions != nil && !q.Has(job.Spec) {
			continue
		}
		r := q.records.advance(job)
		if !r.valid || r.until != nil && !q.Now.Before(*r.until) {
			q.renew(r, &arrays)
		}
		if r.until != nil && r.until.After(q.Now) {
			q.WakeAt(*r.until)
		}
		if r.starts == 0 {
			continue
		}
		c := r.cohort
		if c.update != q.Updates {
			q.refresh(c)
		}
		if r.eligible, r.withheld = c.eligible, false; r.eligible {
			e := c.entry
			e.Record = uint32(len(q.records.list) - 1)
			e.Priority = q.Priorities.At(r.weight, q.associations.all[c.association].priority)
			q.Entries = append(q.Entries, e)
			if r.recovering {
				q.keepNodes(r.job, Rank{e.Tier, math.MaxUint32, r.id})
			}
		} else if reached := c.request.reached; reached != nil && reached.Scope == cluster.OfLicense {
			priority := q.Priorities.At(r.weight, q.associations.all[c.association].priority)
			q.noteWaiting(LicenseWait{Rank{c.request.Tier, priority, r.id}, c.request.Spec}, c.request.Takes, false)
		}
	}
	q.records.endPass()
	q.cohorts.prune(q.Updates)
}

// renew checks whether a job is ready, and notes the reason if it is not.
func (q *Queue) renew(r *record, arrays *arrayCounts) {
	job := r.job
	ready := checkReady(job, q.Now, arrays)
	*r = record{job: job, id: job.ID, cohort: r.cohort, starts: ready.starts, valid: !isThrottledElement(job)}
	if !ready.until.IsZero() {
		r.until = new(ready.until)
	}
	if ready.expired {
		q.Expired = append(q.Expired, job.ID)
	}
	if ready.starts == 0 {
		r.valid = !q.SetReason(job, ready.reason) && r.valid // renewed until the job has the reason
		return
	}
	if r.cohort == nil {
		r.cohort = q.cohorts.of(job.Spec)
	}
	r.submitted, r.weight = job.SubmittedAt.UnixMilli(), q.Priorities.Weigh(job)
	r.recovering = job.Paused().Recovery.Nodes != ""
	r.queued, r.unexplained = HasQueueReason(job), job.Reason == core.ReasonNone
}

// WakeAt asks for the next cycle no later than at.
func (q *Queue) WakeAt(at time.Time) {
	if q.Next.IsZero() || at.Before(q.Next) {
		q.Next = at
	}
}

// Records returns the number of pending jobs, eligible or not.
func (q *Queue) Records() int { return len(q.records.list) }

// Associations returns the number of associations.
func (q *Queue) Associations() int { return len(q.associations.all) }

// ID returns the ID of an entry's job.
func (q *Queue) ID(e *Entry) core.JobID { return q.records.list[e.Record].id }

// Submitted returns when an entry's job was submitted, in Unix milliseconds.
func (q *Queue) Submitted(e *Entry) int64 { return q.records.list[e.Record].submitted }

// Takes returns the amounts by which one start of an entry's job uses each limit.
func (q *Queue) Takes(e *Entry) []cluster.Take { return q.records.list[e.Record].cohort.request.Takes }

// Expand fills c with the job of an entry. A backfill reservation may move it to a partition of another tier.
func (q *Queue) Expand(e *Entry, c *Candidate) {
	r := &q.records.list[e.Record]
	c.Request, c.Job, c.ID, c.Submitted = r.cohort.request, r.job, r.id, r.submitted
	c.Priority, c.Record, c.Forgoes = e.Priority, e.Record, nil
	if r.cohort.volatile && q.Backfill.Of(r.id) != nil {
		q.Backfill.honour(&q.Assessor, c, q.variantsOf(r.cohort.submitted))
		c.Association = q.associations.of(c.Spec, q.Priorities)
	}
	if c.Count = min(c.Count, r.starts, r.cohort.affordable); len(q.claims.list) > 0 {
		q.avoidClaims(c)
	}
}
