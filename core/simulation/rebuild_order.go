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
			p := Prerequisite{Dependency: core.Dependency{Kind: d.Kind, Delay: d.Delay}, Request: part.request}
			if part.Kind == OfElement {
				p.On.Index = &part.Index
			} else if int(part.Index) < len(b.partsAt(part.request)) {
				p.Component = part.Index
			}
			r.After = append(r.After, p)
		}
		for _, at := range b.awaited(r, d) {
			r.After = append(r.After, Prerequisite{Dependency: d, Request: at})
		}
		known = known && len(r.After) > before
	}
	if r.AnyOf = order.AnyOf; r.AnyOf && !known {
		r.After = nil
	}
	return known
}

// partsAt returns the parts of an earlier request, and none of the one that is being added.
func (b *rebuilder) partsAt(position int) []*core.Submission {
	if position >= len(b.w.Requests) {
		return nil
	}
	return b.w.Requests[position].Parts
}

// awaited returns the positions of the requests that a dependency of r names. An array may have become several.
func (b *rebuilder) awaited(r *Request, d core.Dependency) []int {
	having := func(index *uint32) []int {
		return slices.DeleteFunc(slices.Clone(b.requests[d.On.ID]), func(at int) bool { return !b.w.Requests[at].has(index) })
	}
	if d.Kind == core.AfterCorr && r.Array && d.On.Index == nil {
		if counterparts := having(&r.Runs[0].Index); len(counterparts) > 0 { // they are those of all its elements
			return counterparts
		}
	}
	return having(d.On.Index)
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
