package cluster

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// findTimedLimits notes whether there are limits whose usage takes a pass over jobs.
func (r *Rules) findTimedLimits() {
	note := func(l *core.Limits) {
		r.accrues = r.accrues || cmp.Or(l.Group.Accruing, l.PerUser.Accruing, l.PerAccount.Accruing, l.Max.Accruing) != nil
		r.timed = r.timed || cmp.Or(l.Group.Minutes, l.PerUser.Minutes, l.PerAccount.Minutes) != ""
	}
	for i := range r.spec.QOS {
		note(&r.spec.QOS[i].Limits)
	}
	for i := range r.spec.Accounts {
		note(&r.spec.Accounts[i].Limits)
	}
	for _, u := range r.spec.Users {
		for i := range u.Accounts {
			note(&u.Accounts[i].Limits)
		}
	}
}

// LimitsAccrual reports whether any limit is on the pending jobs that gain age priority.
func (r *Rules) LimitsAccrual() bool { return r.accrues }

// TimedUsage returns the usage of the limits on Minutes and Accruing.
func (r *Rules) TimedUsage(pending, allocated iter.Seq[*core.Job], now time.Time) map[Count]uint64 {
	used := RunSeconds{}
	if r.timed {
		used = FindRunSeconds(r, allocated, now)
	}
	if r.accrues {
		r.Accrue(pending, now, used)
	}
	return used
}

// Accrue decides which pending jobs gain age priority: those that have been ready the longest, as far as their limits
// allow. It adds them to used, and returns the jobs for which that is a change.
func (r *Rules) Accrue(pending iter.Seq[*core.Job], now time.Time, used map[Count]uint64) (changes []core.Accrual) {
	type ready struct {
		since  int64
		job    *core.Job
		limits []Limit
	}
	var jobs []ready
	classes := Classes{Unbounded: true}
	for job := range pending {
		limits := classes.Of(r, job.Spec).accruing
		if len(limits) == 0 && !job.Paused().NotAccruing {
			continue
		}
		if from, known := job.Earliest(); known && job.Held == core.NotHeld && !from.After(now) {
			jobs = append(jobs, ready{nanoseconds(readySince(job)), job, limits})
		}
	}
	slices.SortFunc(jobs, func(a, b ready) int { return cmp.Or(cmp.Compare(a.since, b.since), cmp.Compare(a.job.ID, b.job.ID)) })
	for _, j := range jobs {
		stops := slices.ContainsFunc(j.limits, func(l Limit) bool { return used[l.Count] >= l.Most })
		for i := 0; i < len(j.limits) && !stops; i++ {
			used[j.limits[i].Count] += uint64(max(j.job.ArrayPending.Len(), 1))
		}
		if stops != j.job.Paused().NotAccruing {
			changes = append(changes, core.Accrual{Job: j.job.ID, Stops: stops})
		}
	}
	return changes
}
