package state

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// Usage is what jobs take of one limited count at the moment.
type Usage struct {
	cluster.Count
	Used uint64
}

// The usage of all limits is kept beside the tables: it follows from the jobs and the
// rules, so it is in no snapshot and in no digest, and is counted anew when a state is
// restored or the rules change.

// usageKey names a count. No name in it has a NUL byte.
func usageKey(c *cluster.Count) string {
	key := make([]byte, 0, len(c.Scope)+len(c.Name)+len(c.User)+len(c.Measure)+len(c.Gres)+4)
	for i, part := range [...]string{string(c.Scope), c.Name, string(c.Measure), c.Gres, c.User} {
		if i > 0 {
			key = append(key, 0)
		}
		key = append(key, part...)
	}
	return string(key)
}

// Used returns what jobs take of a limited count at the moment.
func (v *View) Used(c *cluster.Count) uint64 { return account{v.usage}.used(c) }

// Usage yields all limited counts of which anything is taken.
func (v *View) Usage() iter.Seq[*Usage] { return records(v.usage) }

// LimitUsage is a limit and what jobs take of it at the moment, in the units of the specification.
type LimitUsage struct {
	cluster.Limit
	Used uint64
}

// Limits returns the limits on what jobs take together, except those whose usage depends on the time.
func (v *View) Limits() []LimitUsage {
	return slices.DeleteFunc(v.limits(nil), func(l LimitUsage) bool { return l.Measure == cluster.Minutes || l.Measure == cluster.Accruing })
}

// LimitsAt returns every limit on what jobs take together, with its usage at a time.
func (v *View) LimitsAt(now time.Time) []LimitUsage {
	return v.limits(v.rules.TimedUsage(v.Pending(), v.Allocated(), now))
}

func (v *View) limits(timed map[cluster.Count]uint64) []LimitUsage {
	var all []LimitUsage
	inUse := sync.OnceValue(func() cluster.NodesInUse { return cluster.FindNodesInUse(v.rules, v.Allocated()) })
	counts := slices.SortedFunc(maps.Keys(timed), func(a, b cluster.Count) int { return cmp.Compare(usageKey(&a), usageKey(&b)) })
	for _, limit := range v.rules.Limits(func(yield func(*cluster.Count) bool) {
		for u := range v.Usage() {
			if !yield(&u.Count) {
				return
			}
		}
		for i := range counts {
			if !yield(&counts[i]) {
				return
			}
		}
	}) {
		used := limit.Shown(v.Used(&limit.Count) + timed[limit.Count])
		if limit.Measure == cluster.Nodes && v.Has(feature.Shares) {
			used = inUse().With(limit.Count, nil)
		}
		limit.Most = limit.Shown(limit.Most)
		all = append(all, LimitUsage{limit, used})
	}
	return all
}

// account is a running account of usage.
type account struct{ index[string, Usage] }

func (a account) used(c *cluster.Count) uint64 {
	if usage := a.get(usageKey(c)); usage != nil {
		return usage.Used
	}
	return 0
}

func (a account) note(c *cluster.Count, used uint64) {
	if used == 0 {
		a.remove(usageKey(c))
		return
	}
	a.set(usageKey(c), &Usage{*c, used})
}

// lacks returns the first limit that does not leave what is to be taken, or nil.
func (a account) lacks(takes []cluster.Take) *cluster.Take {
	for i := range takes {
		if t := &takes[i]; a.used(&t.Count)+t.Amount > t.Most {
			return t
		}
	}
	return nil
}

func (a account) take(takes []cluster.Take) {
	for i := range takes {
		a.note(&takes[i].Count, a.used(&takes[i].Count)+takes[i].Amount)
	}
}

// giveBack undoes take. It returns the first count that did not have so much, or nil.
func (a account) giveBack(takes []cluster.Take) (broken *cluster.Count) {
	for i := range takes {
		used := a.used(&takes[i].Count)
		if used < takes[i].Amount && broken == nil {
			broken = &takes[i].Count
		}
		a.note(&takes[i].Count, used-min(used, takes[i].Amount))
	}
	return broken
}

// countUsage counts what jobs take by the rules.
func countUsage(jobs jobTable, rules *cluster.Rules) index[string, Usage] {
	a := account{newIndex[string, Usage](func(a, b string) bool { return a < b })}
	if !rules.Limited() {
		return a.index
	}
	classes, places := cluster.Classes{Unbounded: true}, map[*cluster.Limit]int{}
	var takes, sums []cluster.Take
	for _, phase := range []phase{phaseWaiting, phaseAllocated} {
		for job := range jobs.in(phase) {
			class := classes.Of(rules, job.Spec)
			takes = class.Queued(takes[:0], elements(job))
			if job.State.Allocated() {
				takes = heldTakes(takes, class, job)
			}
			for _, take := range takes {
				if at, found := places[take.Limit]; found {
					sums[at].Amount += take.Amount
				} else {
					places[take.Limit], sums = len(sums), append(sums, take)
				}
			}
		}
	}
	a.take(sums)
	return a.index
}

// takesOf returns what a staged record that holds nodes takes of limits.
func (e *entry) takesOf(job *core.Job) []cluster.Take {
	return heldTakes(nil, e.classes.Of(e.rules, job.Spec), job)
}

// heldTakes appends what a job takes of limits for as long as it holds nodes. For minutes, see cluster.RunSeconds.
func heldTakes(to []cluster.Take, class *cluster.Class, job *core.Job) []cluster.Take {
	held := cluster.Held(job.Spec, job.Placements)
	return slices.DeleteFunc(class.Takes(to, &held), func(t cluster.Take) bool { return t.Measure == cluster.Minutes })
}

// queuedOf returns what a record takes of limits until it is over.
func (e *entry) queuedOf(job *core.Job) []cluster.Take {
	return e.classes.Of(e.rules, job.Spec).Queued(nil, elements(job))
}

func (e *entry) giveBack(takes []cluster.Take) {
	if broken := e.account.giveBack(takes); broken != nil {
		e.breaks("a job releases more of %v than was in use", broken)
	}
}
