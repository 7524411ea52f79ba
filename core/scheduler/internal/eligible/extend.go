package eligible

import (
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
	class, size, taken := a.Limits.class(r.Spec), cluster.Total(r.Spec, needs), map[uint32]uint64{}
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
	size.Time = wanted
	for _, take := range class.Takes(nil, &size) {
		if before := taken[take.Number]; take.Measure == cluster.Minutes && before > 0 {
			usage[take.Number] += take.Amount - min(take.Amount, before)
		}
	}
	return wanted
}
