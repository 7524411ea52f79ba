package db

import (
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Usage is what jobs take of one limited count at the moment.
type Usage struct {
	cluster.Count
	Used uint64
}

// The usage of all limits is kept beside the tables: it follows from the jobs and the
// rules, so it is in no snapshot and in no digest, and is counted again when a state is
// restored or the rules change.

// UsageKey names a count. No name in it has a NUL byte.
func UsageKey(c *cluster.Count) string {
	key := make([]byte, 0, len(c.Scope)+len(c.Name)+len(c.User)+len(c.Measure)+len(c.Gres)+4)
	for i, part := range [...]string{string(c.Scope), c.Name, string(c.Measure), c.Gres, c.User} {
		if i > 0 {
			key = append(key, 0)
		}
		key = append(key, part...)
	}
	return string(key)
}

// Counter is a running account of usage.
type Counter struct{ Tree[string, Usage] }

// Used returns the usage of a limit.
func (a Counter) Used(c *cluster.Count) uint64 {
	if usage := a.Get(UsageKey(c)); usage != nil {
		return usage.Used
	}
	return 0
}

func (a Counter) note(c *cluster.Count, used uint64) {
	if used == 0 {
		a.Remove(UsageKey(c))
		return
	}
	a.Set(UsageKey(c), &Usage{*c, used})
}

// Exceeded returns the first limit that does not leave what is to be taken, or nil.
func (a Counter) Exceeded(takes []cluster.Take) *cluster.Take {
	for i := range takes {
		if t := &takes[i]; a.Used(&t.Count)+t.Amount > t.Most {
			return t
		}
	}
	return nil
}

// Take adds usage without checking the limits.
func (a Counter) Take(takes []cluster.Take) {
	for i := range takes {
		a.note(&takes[i].Count, a.Used(&takes[i].Count)+takes[i].Amount)
	}
}

// Release undoes take. It returns the first count that did not have so much, or nil.
func (a Counter) Release(takes []cluster.Take) (broken *cluster.Count) {
	for i := range takes {
		used := a.Used(&takes[i].Count)
		if used < takes[i].Amount && broken == nil {
			broken = &takes[i].Count
		}
		a.note(&takes[i].Count, used-min(used, takes[i].Amount))
	}
	return broken
}

// CountUsage counts what jobs take by the rules.
func CountUsage(txn *memdb.Txn, jobs jobTable, rules *cluster.Rules) Tree[string, Usage] {
	a := Counter{newTree[string, Usage](func(a, b string) bool { return a < b })}
	if !rules.Limited() {
		return a.Tree
	}
	classes, places := cluster.Classes{Unbounded: true}, map[*cluster.Limit]int{}
	var takes, sums []cluster.Take
	sum := func() {
		for _, take := range takes {
			if at, found := places[take.Limit]; found {
				sums[at].Amount += take.Amount
			} else {
				places[take.Limit], sums = len(sums), append(sums, take)
			}
		}
	}
	for spec, count := range jobs.PendingClasses() {
		takes = classes.Of(rules, spec).Queued(takes[:0], count)
		sum()
	}
	for job := range Holders(txn, jobs) {
		class := classes.Of(rules, job.Spec)
		takes = class.Queued(takes[:0], Elements(job))
		if job.State.Allocated() {
			takes = HeldTakes(takes, class, job)
		}
		sum()
	}
	a.Take(sums)
	return a.Tree
}

// HeldTakes appends what a job takes of limits for as long as it holds nodes. For minutes, see cluster.RunSeconds.
func HeldTakes(to []cluster.Take, class *cluster.Class, job *core.Job) []cluster.Take {
	held := cluster.Held(job.Spec, job.Placements)
	return slices.DeleteFunc(class.Takes(to, &held), func(t cluster.Take) bool { return t.Measure == cluster.Minutes })
}
