package fair

import "cmp"

// A heterogeneous job counts with all its components, each for its own tenant.

// requestedOfQuota is requested, with the job's other components that count toward the same quota.
func (t *tree) requestedOfQuota(job uint32) amounts {
	total := t.requested(job)
	for _, other := range t.c.ComponentsOf(job) {
		if other != job && t.ownerOf(other).quota == t.ownerOf(job).quota {
			need := t.requested(other)
			total.add(&need, 1)
		}
	}
	return total
}

// componentsOverMaximum is tenant.overMaximum for all components together.
func (t *tree) componentsOverMaximum(jobs []uint32) (reason string) {
	for i, job := range jobs {
		need := t.requested(job)
		reason = cmp.Or(reason, t.ownerOf(job).overMaximum(&need))
		t.chargeAll(jobs[i:i+1], 1)
	}
	t.chargeAll(jobs, -1)
	return reason
}

func (t *tree) chargeAll(jobs []uint32, times int64) {
	for _, job := range jobs {
		need := t.requested(job)
		t.ownerOf(job).charge(&need, times)
	}
}

// tryComponent is pass.try for a component. The job starts at the turn of its last one.
func (p *pass) tryComponent(user *tenant, position uint32, jobs []uint32) {
	c, job := p.c, p.queue[position]
	if need := p.requestedOfQuota(job); !p.borrowing && !user.quota.admits(&need) {
		return
	}
	p.tried[position] = true
	if c.Left(job) == 0 {
		return
	}
	if reason := p.componentsOverMaximum(jobs); reason != "" {
		c.Defer(job, reason)
		return
	}
	p.stopped = !p.yield(job)
	if c.Left(job) == 0 && !c.Deferred(job) {
		p.chargeAll(jobs, 1)
	}
}

// coversAll reports whether quotas cover a job, or all its components.
func (t *tree) coversAll(job uint32) bool {
	covered := func(job uint32) bool {
		need := t.requestedOfQuota(job)
		return t.ownerOf(job).quota.admits(&need)
	}
	for _, other := range t.c.ComponentsOf(job) {
		if !covered(other) {
			return false
		}
	}
	return covered(job)
}
