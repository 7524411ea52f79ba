package fair

import (
	"strconv"
)

// budget is the usage of an entitlement in this cycle.
type budget struct {
	*entitlement
	used    amounts // by all jobs below it; counts toward the maximum
	charged amounts // by those that have no nearer quota; counts toward the quota

	reasons [resources]string // caches overMaximum
}

// covers reports whether the quota covers a job if total is charged to it, the job included. The quota must name a
// resource that the job uses, and none of those may be exceeded. A job that no quota covers is borrowing.
func (b *budget) covers(job, total *amounts) (named bool) {
	for r := range resources {
		if job[r] > 0 && b.quota[r] != unlimited {
			if total[r] > b.quota[r] {
				return false
			}
			named = true
		}
	}
	return named
}

// admits reports whether the quota covers one more job. A nil budget admits none.
func (b *budget) admits(job *amounts) bool {
	if b == nil {
		return false
	}
	total := b.charged
	total.add(job, 1)
	return b.covers(job, &total)
}

// overMaximum returns the pending reason of a job that would exceed a maximum of its owner, or "".
func (t *tenant) overMaximum(job *amounts) string {
	for _, b := range t.budgets {
		for r := range resources {
			if job[r] == 0 || b.used[r]+job[r] <= b.maximum[r] {
				continue
			}
			if b.reasons[r] == "" {
				unit := [resources]string{" CPUs", " MiB", " GPUs"}[r]
				b.reasons[r] = b.name + " would exceed its maximum of " + strconv.FormatInt(b.maximum[r]/units[r], 10) + unit
			}
			return b.reasons[r]
		}
	}
	return ""
}
