package eligible

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Queue is the eligible jobs of one policy: a Table that an Assessor fills. The zero value is ready for Update, which
// fills the exported fields.
type Queue struct {
	Assessor
	Table
	Backfill Backfill     // loaded by the caller
	Waits    []core.Wait  // the pending reasons that have changed; later stages add theirs
	Expired  []core.JobID // the jobs that can no longer meet their deadline
	Next     time.Time    // when the next cycle is due at the latest; zero: never
	Due      time.Time    // Next without PollAt
	Polls    bool         // PollAt was called
	Carried  []Claim      // the backfill reservations of jobs that the policy does not see: they lack licenses, or a rule excludes them
	Kept     []Claim      // the nodes of jobs that were requeued after a fault
	Updates  uint64       // counts calls of Update

	HasComponents bool // a component of a heterogeneous job has been ready
	HasLists      bool // a job has had requests in several partitions

	// The cached assessments, and their conditions.
	cohorts    cohorts
	watches    limitWatches
	choices    choices
	allowances []*core.Allowance
	capacity   [2]uint64 // the nodes and CPUs by which the records were weighed
	generation uint64    // counts resets of the caches
	baseSize   int       // of the caches, after the first pass since their reset
	prefetched uint32    // keeps the compiler from dropping the reads of Prefetch

	// The resources that this cycle keeps for particular jobs.
	claims   claims        // nodes, from Carried, Kept and other policies
	freed    freed         // nodes and licenses, for jobs whose victims are exiting
	parts    partClaims    // partly reserved nodes, and blocks of the topology
	licenses licenseClaims // for the first job that lacks each

	reruns rerunGroups
}

// Update assesses the pending jobs of a scope.
func (q *Queue) Update(scope Scope) {
	// Find the records that may have changed.
	rescored := scope.Site != q.Site
	sameRules, rebuilt := q.begin(scope)
	q.Unchanged = !q.Nodes.Changed && !q.keepsNodes()
	q.parts = partClaims{takers: q.parts.takers[:0]}
	q.Priorities = scope.Source.Priorities(scope.Now).With(scope.Site)
	q.now = scope.Now
	q.Updates++
	q.reruns = nil
	all := q.markChanges(sameRules, rebuilt)
	if rescored {
		q.reweigh()
	}

	// Assess them.
	q.assessDirty()
	if all {
		q.cohorts.prune(q.Updates)
	}

	// Keep resources for the jobs that the policy cannot reserve for.
	q.applyClaims()
	q.Unchanged = q.Unchanged && !q.keepsNodes()

	if len(q.Limits.running) > 0 && len(q.Entries) > q.records.gaps {
		q.PollAt(q.Now.Truncate(runMinutesInterval).Add(runMinutesInterval))
	}
	if q.baseSize == 0 {
		q.baseSize = q.cacheSize()
	}
}

// keepsNodes reports whether the last cycle had claims on nodes. The caches do not cover those.
func (q *Queue) keepsNodes() bool { return len(q.claims.list)+len(q.freed.list)+len(q.parts.first) > 0 }

// applyClaims completes the claims that the visits have noted, and removes the entries that would delay a claimant.
func (q *Queue) applyClaims() {
	q.freed = newFreed(&q.Assessor)
	q.freed.keepLicenses(&q.Limits, &q.Table, q.licenses.takers)
	q.noteWaitingComponents()
	q.Carried = q.licenses.claim(&q.Assessor, q.Backfill.Starts)
	q.licenses.removeDelaying(&q.Scope, &q.Table, q.freed.jobs)
	if len(q.parts.first) > 0 {
		q.parts.removeDelaying(q)
	}
	q.claims = newClaims(q.Carried, q.Kept, q.Scope.Claims)
}

// markChanges reads the pending jobs, and marks the records whose assessment may be outdated. It reports whether all are.
func (q *Queue) markChanges(sameRules, rebuilt bool) (all bool) {
	if q.Updates == 1 {
		q.allocate(&q.Scope)
	}
	all = !q.readChanges(&q.Scope) || !sameRules || len(q.cohorts.known) > 3*len(q.Entries)+2*blockSize
	if all {
		q.readAll(&q.Scope)
	}
	if rebuilt || q.groundsChanged() || q.cacheSize() > 2*q.baseSize+64 { // the caches also hold results for jobs that are gone
		q.resetCaches()
		q.associations.reset()
		q.Groups.reset()
		q.choices.reset()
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
	if q.watches.check(&q.associations, &q.Limits) {
		q.Unchanged = false
	}
	q.checkAllowances()
	q.checkChoices()
	if len(q.choices.all) > 0 && len(q.Backfill.failed) > 0 { // see retryInterval
		q.Unchanged = false
	}
	q.records.markBy(q.records.owners, q.associations.changed)
	return all
}

// assessDirty brings the entries of the marked records up to date.
func (q *Queue) assessDirty() {
	q.Waits = q.Waits[:0]
	q.Expired = q.Expired[:0]
	q.Kept = q.Kept[:0]
	q.Next = time.Time{}
	q.Due, q.Polls = time.Time{}, false
	q.licenses = licenseClaims{takers: q.licenses.takers[:0]}
	q.cohorts.live = 0
	arrays := arrayCounts{source: q.Source}
	next, reserved := q.records.visitDirty(q.Now, func(record uint32) marks {
		e, m := q.visit(record, &arrays)
		q.setEntry(record, e)
		return m
	})
	q.Timed = q.Timed || reserved
	if !next.IsZero() {
		q.WakeAt(next)
	}
}

func (q *Queue) cacheSize() int {
	return q.Match.CacheSize() + q.Associations() + len(q.Groups.Kinds) + len(q.grounds) + len(q.choices.all)
}

// visit brings a record up to date, and returns its entry and marks.
func (q *Queue) visit(record uint32, arrays *arrayCounts) (Entry, marks) {
	r := &q.records.list[record]
	if r.job == nil {
		return Entry{}, marks{}
	}
	hasExpired := r.until != nil && !q.Now.Before(*r.until)
	stale := !r.valid || hasExpired
	if stale {
		if r.submitted != r.job.SubmittedAt.UnixMilli() {
			q.resubmitted(record)
		}
		q.renew(r, arrays)
	}
	if r.starts == 0 {
		return Entry{}, marks{dirty: !r.valid}
	}
	c := r.cohort
	if c.update != q.Updates {
		q.refresh(c)
	}
	r.withheld, q.records.owners[record], q.records.choices[record] = false, c.association, c.choice
	if c.eligible && (stale || c.volatile) {
		q.Unchanged = false
	}
	lacksReason := r.reported != c.version
	if c.eligible {
		lacksReason = !r.queued
	}
	staysDirty := !r.valid || c.volatile || c.licensed || r.recovering
	return q.entryOf(record), marks{dirty: staysDirty, reserved: c.reserved, backlog: lacksReason}
}

// entryOf returns the entry of a ready job whose cohort is current, and notes its claims on licenses and nodes.
func (q *Queue) entryOf(record uint32) Entry {
	r := &q.records.list[record]
	c := r.cohort
	if !c.eligible && !c.licensed && !c.awaits {
		return Entry{}
	}
	if q.Site != nil && c.submitted.On().Partitions != "" {
		r.weight = q.weightOf(r)
	}
	e := c.entry
	e.Record = record
	e.Priority = q.Priorities.At(r.weight, q.associations.all[c.association].priority)
	rank := func(id core.JobID) Rank { return Rank{Tier: c.request.Tier, Priority: e.Priority, ID: id} }
	component := c.licensed && r.job.HetLeader() != 0
	if component {
		q.licenses.noteComponent(rank(r.job.HetLeader()))
	}
	if !c.eligible {
		if c.awaits {
			q.claimParts(&c.request, rank(r.id))
		}
		if reached := c.request.reached; reached != nil && reached.Scope == cluster.OfLicense && !component {
			q.licenses.noteWaiting(LicenseWait{Rank: rank(r.id), Spec: c.request.Spec}, c.request.Takes, false)
		}
		return Entry{}
	}
	q.records.noteAging(record, q.Priorities.AgesAt(r.weight))
	if c.licensed {
		q.licenses.takers = append(q.licenses.takers, record)
	}
	if c.volatile && q.Match.Ground(c.request.Region).Partial() {
		q.parts.takers = append(q.parts.takers, record)
	}
	if r.recovering {
		q.keepNodes(r.job, Rank{Tier: c.request.Tier, Priority: keepPriority, ID: r.id})
	}
	return e
}

// renew checks whether a job is ready, and notes the reason if it is not.
func (q *Queue) renew(r *record, arrays *arrayCounts) {
	job := r.job
	ready := checkReady(job, q.Now, arrays)
	*r = record{job: job, id: job.ID, cohort: r.cohort, starts: ready.starts, submitted: job.SubmittedAt.UnixMilli()}
	r.valid = !isThrottledElement(job) && !ready.expired
	if ready.expired {
		q.Expired = append(q.Expired, job.ID)
	}
	if !ready.until.IsZero() {
		r.until = new(ready.until)
	}
	if ready.starts == 0 {
		if isNew := q.SetReason(job, ready.reason); isNew { // it is renewed until the job has the reason
			r.valid = false
		}
		return
	}
	if r.cohort == nil {
		r.cohort = q.cohorts.of(job.Spec)
	}
	q.HasComponents = q.HasComponents || job.HetLeader() != 0
	r.weight = q.Priorities.Weigh(job)
	r.override = int8(cluster.Override(job))
	r.recovering = job.Paused().Recovery.Nodes != ""
	r.queued = HasQueueReason(job)
	r.unexplained = job.Reason == core.ReasonNone
}

// WakeAt asks for the next cycle no later than at.
func (q *Queue) WakeAt(at time.Time) {
	q.Next, q.Due = sooner(q.Next, at), sooner(q.Due, at)
}

// PollAt is WakeAt for a change whose time is unknown. A simulation looks for it less often.
func (q *Queue) PollAt(at time.Time) {
	q.Next, q.Polls = sooner(q.Next, at), true
}

func sooner(known, at time.Time) time.Time {
	if known.IsZero() || at.Before(known) {
		return at
	}
	return known
}

// current returns the record of an entry, with the number of starts that its limits allow now.
func (q *Queue) current(e *Entry) *record {
	r := &q.records.list[e.Record]
	if r.cohort.update != q.Updates && r.cohort.limited {
		q.refresh(r.cohort)
	}
	return r
}

// Expand fills c with the job of an entry. A backfill reservation may move it to a partition of another tier.
func (q *Queue) Expand(e *Entry, c *Candidate) {
	r := q.current(e)
	c.Request = &r.cohort.request
	c.Job = r.job
	c.ID = r.id
	c.Submitted = r.submitted
	c.Priority, c.Record, c.Alternative, c.Forgoes = e.Priority, e.Record, 0, nil
	c.Override, c.Ranks, c.EndsBy = r.override, nil, 0
	if r.recovering {
		if group := q.rerunsOf(r.job); group != nil {
			c.Ranks = group.ranks
		}
	}
	if r.cohort.hasVariants() && q.Backfill.Of(r.id) != nil {
		q.honourReservation(c, q.variantsOfCohort(r.cohort))
	}
	c.Count = min(c.Allowed, r.starts, r.cohort.affordable)
	q.avoidKeptNodes(c)
}

// honourReservation moves a candidate to the nodes of its backfill reservation, if it should not forgo them.
func (q *Queue) honourReservation(c *Candidate, variants []*core.JobSpec) {
	if request, moves := q.Backfill.honour(&q.Assessor, c, variants); moves {
		request.Association = q.associations.of(request.Spec, q.Priorities)
		c.Request = &request
	}
}

// avoidKeptNodes removes from a candidate's set the nodes that the cycle keeps for other jobs.
func (q *Queue) avoidKeptNodes(c *Candidate) {
	if len(q.claims.list) > 0 {
		q.claims.avoid(&q.Assessor, c)
	}
	if len(q.freed.list) > 0 {
		q.freed.avoid(&q.Assessor, c)
	}
	if len(q.parts.first) > 0 {
		q.parts.avoid(&q.Assessor, c)
	}
}
