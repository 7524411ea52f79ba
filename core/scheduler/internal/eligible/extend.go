package eligible

import (
	"sort"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// ExtendTime returns the longest time limit, up to a wanted one, that the limits allow a start of a request. usage
// includes that start, and gains the extension.
func (a *Assessor) ExtendTime(r *Request, start *core.Start, wanted time.Duration, usage Usage) time.Duration {
	needs := r.Spec.Needs(uint32(len(start.Nodes)), start.Shares)
	for i, name := range start.Nodes {
		node := a.Nodes.List[a.Nodes.Rows[name]]
		needs[i] = r.Spec.Takes(r.Spec.Charged(needs[i], node.ThreadsPerCore()), node.Capacity)
	}
	class := a.Limits.class(r.Spec)
	size := cluster.Total(r.Spec, needs)
	taken := map[uint32]uint64{}
	for _, take := range r.Takes {
		taken[take.Number] = take.Amount
	}
	longest := class.LongestTime(size, func(limit *cluster.Limit) uint64 {
		if taken[limit.Number] == 0 {
			return limit.Most
		}
		return usage.Left(limit) + taken[limit.Number]
	})
	if longest > 0 && (wanted == core.Unlimited || wanted > longest) {
		wanted = longest
	}
	wanted = a.affordableTime(r, size, wanted)
	size.Time = wanted
	for _, take := range class.Takes(nil, &size) {
		if before := taken[take.Number]; take.Measure == cluster.Minutes && before > 0 {
			usage[take.Number] += take.Amount - min(take.Amount, before)
		}
	}
	return wanted
}

// affordableTime shortens a time limit to the whole minutes that the allowances leave room for.
func (a *Assessor) affordableTime(r *Request, size cluster.Demand, wanted time.Duration) time.Duration {
	const longest = 100 * 365 * 24 * time.Hour
	view, known := a.Source.(allowances)
	if !known {
		return wanted
	}
	spec, available := *r.Spec, view.AllowancesFor(r.Spec)
	affords := func(limit time.Duration) bool {
		spec.TimeLimit = limit
		starts, _ := a.Limits.Rules.Affords(&spec, &size, available)
		return starts > 0
	}
	if affords(wanted) {
		return wanted
	}
	minutes := sort.Search(int(longest/time.Minute), func(i int) bool { return !affords(time.Duration(i+1) * time.Minute) })
	return max(time.Duration(minutes)*time.Minute, r.Spec.LimitAt(a.Now))
}
