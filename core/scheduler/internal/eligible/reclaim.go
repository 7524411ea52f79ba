package eligible

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// With reclaim_licenses, a policy sees a job as if it needed only the licenses that are free, provided that it may
// preempt for the rest. Once the policy has found it nodes, package validate adds those victims, in the policy's order.

// licenseHolder is a job that holds licenses.
type licenseHolder struct {
	*core.Job
	takes []cluster.Take
	level cluster.Level
}

// licenseHolders returns the holders in the default order of preemption: lowest priority first, then the youngest.
func (l *Limits) licenseHolders() []licenseHolder {
	if l.holders != nil {
		return l.holders
	}
	l.holders = []licenseHolder{}
	for job := range l.source.Allocated() {
		if job.Spec.On().Licenses != "" {
			level, _ := l.RunningLevel(job)
			l.holders = append(l.holders, licenseHolder{job, l.class(job.Spec).LicenseTakes(job.Spec), level})
		}
	}
	priorities := l.source.Priorities(l.now)
	slices.SortFunc(l.holders, func(a, b licenseHolder) int {
		return cmp.Or(cmp.Compare(priorities.Of(a.Job), priorities.Of(b.Job)), cmp.Compare(b.ID, a.ID))
	})
	return l.holders
}

// reclaiming returns a request as a policy sees it if preemption can supply its missing licenses, and otherwise as it is.
func (a *Assessor) reclaiming(r Request) Request {
	a.volatile = true
	shown := r
	shown.Takes = nil
	for _, take := range r.Takes {
		if left := a.Limits.Usage.Left(take.Limit); take.Scope == cluster.OfLicense && left < take.Amount {
			shown.Missing = append(shown.Missing, cluster.Take{Limit: take.Limit, Amount: take.Amount - left})
			take.Amount = left
		}
		if take.Amount > 0 {
			shown.Takes = append(shown.Takes, take)
		}
	}
	if _, enough := new(Reclaimed).Victims(&a.Limits, &shown, nil, nil); !enough || !a.Limits.Usage.Allows(shown.Takes) {
		return r
	}
	shown.Allowed, shown.reached = 1, nil
	return shown
}

// mayReclaim reports whether a request lacks licenses, and its partition lets it preempt for them.
func (a *Assessor) mayReclaim(r *Request) bool {
	return r.reached != nil && r.reached.Scope == cluster.OfLicense && a.Limits.Rules.ReclaimsLicenses(r.Spec)
}

// Reclaimed is the account of the licenses that one plan takes from their holders. The zero value is ready to use.
type Reclaimed struct {
	victims []core.JobID
	taken   balance
}

// balance is an amount of each license, by the number of its limit.
type balance map[uint32]int64

func (b balance) add(takes []cluster.Take, sign int64) {
	for _, take := range takes {
		b[take.Number] += sign * int64(take.Amount)
	}
}

func (b balance) covers(takes []cluster.Take) bool {
	return !slices.ContainsFunc(takes, func(take cluster.Take) bool { return b[take.Number] > 0 })
}

// Victims adds to a request's victims those that it needs for its missing licenses, and books these. The jobs that are
// ending count first, then those with the highest preference. It books nothing if all possible victims are not enough.
func (c *Reclaimed) Victims(l *Limits, r *Request, victims []core.JobID, preference map[core.JobID]int) (all []core.JobID, enough bool) {
	taken, level := balance{}, l.Level(r.Spec)
	maps.Copy(taken, c.taken)
	taken.add(r.Missing, 1)
	owed := maps.Clone(taken)
	var candidates []licenseHolder
	for _, h := range l.licenseHolders() {
		switch {
		case h.Exiting():
		case h.level.Preempt == core.PreemptSuspend:
			continue
		case slices.Contains(victims, h.ID) || slices.Contains(c.victims, h.ID):
		case l.Rules.Preempts(level, h.level):
			candidates = append(candidates, h)
		default:
			continue
		}
		owed.add(h.takes, -1)
	}
	if !owed.covers(r.Missing) {
		return nil, false
	}
	slices.SortStableFunc(candidates, func(a, b licenseHolder) int { return cmp.Compare(preference[b.ID], preference[a.ID]) })
	for _, h := range slices.Backward(candidates) { // spare each that the others make unnecessary
		owed.add(h.takes, 1)
		if !owed.covers(r.Missing) {
			owed.add(h.takes, -1)
			victims = append(victims, h.ID)
		}
	}
	c.victims = append(c.victims, victims...)
	c.taken = taken
	return victims, true
}
