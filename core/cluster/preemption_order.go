package cluster

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
)

// Tiers and QOS lists can contradict each other, and the lists can form a cycle. Jobs would then preempt each other in
// turn for ever. Preempts leaves out these cases of MakesWay:
//
//   - by QOS, if the lists lead from the victim's QOS back to the preemptor's;
//   - by tier between two QOS, if the victim's list starts any chain of preemptions that reaches the preemptor.
//
// No cycle remains. Tiers alone have none, and nor have the remaining lists with the tiers within each QOS. So a cycle
// would have a step by tier between two QOS that leads, within the victim's QOS, to a step by that QOS's list.

// Preempts reports whether pending jobs of one level may preempt running ones of another. It is MakesWay without cycles.
func (r *Rules) Preempts(pending, running Level) bool {
	if !r.MakesWay(running, pending) || running.Also != nil && !r.Preempts(pending, *running.Also) {
		return false
	}
	find := r.reaches[running.QOS]
	if find == nil || pending.Preempt == "" || pending.QOS == running.QOS {
		return true
	}
	reach := find()
	if q := r.qos[pending.QOS]; q != nil && slices.Contains(q.Preempts, running.QOS) {
		return !reach.byLists[pending.QOS]
	}
	return !reach.listed[pending.QOS] && (pending.QOSOnly || pending.Tier >= reach.tier)
}

// reach is where the chains of preemptions lead that start with the list of one QOS.
type reach struct {
	byLists map[string]bool // the QOS that lists alone lead to
	listed  map[string]bool // those that a chain reaches with a list as its last step
	tier    uint32          // the highest of a job on a chain, which in turn preempts lower ones
}

// exposure says in which tiers the jobs of a QOS can be preempted.
type exposure struct {
	*core.QOS
	highest uint32

	byTier bool   // a higher tier preempts them in some partition
	lowest uint32 // of those partitions
}

// prepareReaches returns a function for each QOS that has a list. Few of them are ever called.
func (r *Rules) prepareReaches() map[string]func() *reach {
	reaches, exposures := map[string]func() *reach{}, sync.OnceValue(r.exposures)
	for i := range r.spec.QOS {
		if q := &r.spec.QOS[i]; len(q.Preempts) > 0 {
			reaches[q.Name] = sync.OnceValue(func() *reach { return r.reachOf(q, exposures()) })
		}
	}
	return reaches
}

// exposures returns those of the QOS whose jobs can be preempted in a partition that allows them.
func (r *Rules) exposures() map[string]*exposure {
	exposures := map[string]*exposure{}
	for i := range r.spec.Partitions {
		p := r.partitions[r.spec.Partitions[i].Name]
		allowed := p.Allow.QOS
		if len(allowed) == 0 {
			allowed = r.allQOS
		}
		for _, name := range allowed {
			level := r.levelOf(p, name)
			if level.QOS == "" || level.Preempt == "" || slices.Contains(p.Deny.QOS, name) {
				continue
			}
			e := cmp.Or(exposures[name], &exposure{QOS: r.qos[name]})
			exposures[name], e.highest = e, max(e.highest, p.Tier)
			if !level.QOSOnly && (!e.byTier || p.Tier < e.lowest) {
				e.byTier, e.lowest = true, p.Tier
			}
		}
	}
	return exposures
}

func (r *Rules) reachOf(from *core.QOS, exposures map[string]*exposure) *reach {
	found := &reach{listed: map[string]bool{}}
	followed := map[string]bool{}
	var follow func(*core.QOS)
	follow = func(q *core.QOS) {
		if followed[q.Name] {
			return
		}
		followed[q.Name] = true
		for _, name := range q.Preempts {
			if e := exposures[name]; e != nil {
				found.listed[name], found.tier = true, max(found.tier, e.highest)
				follow(e.QOS)
			}
		}
	}
	follow(from)
	found.byLists = maps.Clone(found.listed)
	for before := uint32(0); found.tier > before; {
		before = found.tier
		for _, name := range r.allQOS {
			if e := exposures[name]; e != nil && e.byTier && e.lowest < found.tier {
				follow(e.QOS)
			}
		}
	}
	return found
}
