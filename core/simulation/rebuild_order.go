package simulation

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// setOrder gives a request its dependencies and its array's limit. What kept it waiting for another reason, such as a
// hold or a dependency in its script, becomes a begin time: the recorded time at which it became eligible.
func (b *rebuilder) setOrder(r *Request, group []*life) {
	first, jobs := group[0].first, len(r.Jobs())
	order := first.order()
	known := b.setPrerequisites(r, order)
	if r.MaxAtOnce = order.MaxAtOnce; r.Array && !first.Complete && r.MaxAtOnce == 0 && len(r.After) == 0 {
		if r.MaxAtOnce = recordedLimit(group); r.MaxAtOnce > 0 {
			b.w.Gaps.Add("the limits of their arrays are inferred from how many elements ran at once", jobs)
		}
	}
	var eligible time.Time
	for _, l := range group {
		if at := l.first.Eligible; !at.IsZero() && (eligible.IsZero() || at.Before(eligible)) {
			eligible = at
		}
	}
	explained := len(r.After) > 0 && known && !order.Delayed
	switch held := !slices.ContainsFunc(group, func(l *life) bool { return !l.first.Held }); {
	case explained:
	case held:
		r.Held = true
	case eligible.Sub(r.Submit) > clockSlack:
		if r.Begin = eligible; !order.Delayed {
			b.w.Gaps.Add("they waited for a hold or a dependency that is not recorded, so they begin when they became eligible", jobs)
		}
	}
}

// setPrerequisites resolves the recorded IDs, and reports whether the workload has all those jobs.
func (b *rebuilder) setPrerequisites(r *Request, order Order) (known bool) {
	known = true
	for _, d := range order.Dependencies {
		before := len(r.After)
		if d.Kind == core.Singleton {
			r.After = append(r.After, Prerequisite{Dependency: d})
		}
		if part := b.elements[d.On.ID]; part != nil {
			whole := core.Dependency{Kind: d.Kind, Delay: d.Delay}
			if part.Kind == OfElement {
				whole.On.Index = &part.Index
			}
			r.After = append(r.After, Prerequisite{Dependency: whole, Request: part.request})
		}
		for _, at := range b.requests[d.On.ID] {
			if b.w.Requests[at].has(d.On.Index) {
				r.After = append(r.After, Prerequisite{Dependency: d, Request: at})
			}
		}
		known = known && len(r.After) > before
	}
	if r.AnyOf = order.AnyOf; r.AnyOf && !known {
		r.After = nil
	}
	return known
}

// has reports whether a request has an element. Any has nil.
func (r *Request) has(index *uint32) bool {
	return index == nil || (r.Array && slices.ContainsFunc(r.Runs, func(e Execution) bool { return e.Index == *index }))
}

// recordedLimit returns how many elements of an array ran at once at most, if they became eligible one after another.
// Slurm records that of an array with a limit. Otherwise it returns 0.
func recordedLimit(elements []*life) uint32 {
	type change struct {
		at      time.Time
		running int
	}
	var changes []change
	var first time.Time // of the elements that ran, since one that was cancelled may have no such time
	staggered := false
	for _, l := range elements {
		if l.Started.IsZero() || l.first.Eligible.IsZero() {
			continue
		}
		first = cmp.Or(first, l.first.Eligible)
		staggered = staggered || l.first.Eligible.Sub(first) > clockSlack
		changes = append(changes, change{at: l.Started, running: 1}, change{at: l.end(), running: -1})
	}
	if !staggered {
		return 0
	}
	slices.SortFunc(changes, func(a, b change) int { return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.running, b.running)) })
	running, most := 0, 1
	for _, c := range changes {
		running += c.running
		most = max(most, running)
	}
	return uint32(most)
}
