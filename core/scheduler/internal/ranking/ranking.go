// Package ranking answers users' queries about the order of the queue. It keeps a compact copy of the values that make up
// each job's priority, so that a query reads only the job records that have changed. It shares nothing with the cycle.
package ranking

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/changes"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/order"
	"github.com/rowelhq/rowel/core/state"
)

// Ranking holds the jobs that wait only for resources or their turn. Any goroutine may call its methods.
type Ranking struct {
	View func() *state.View  // returns the newest
	Site func() cluster.Site // returns the newest, which may be nil

	mu    sync.Mutex
	index index // guarded by mu
	used  bool  // since the last Expire; guarded by mu
}

type index struct {
	changes    changes.Tracker
	view       *state.View
	site       cluster.Site
	priorities *cluster.Priorities
	rows       order.Line[row] // by ID
	classes    []class
	numbers    map[classKey]uint32
	baseSize   int // of classes, after the last rebuild
}

type row struct {
	id     core.JobID
	weight cluster.Weight
	class  uint32
	starts uint32
}

func byID(a, b row) int { return cmp.Compare(a.id, b.id) }

type classKey struct {
	cluster.Key
	list      string // of partitions, if the jobs have several
	placeable bool   // the jobs do not lack nodes altogether
	aging     bool   // their weights give their priorities
}

type class struct {
	classKey
	spec     *core.JobSpec // of one of the jobs
	priority uint64        // the part that they share
}

// Ahead counts the jobs that precede a job, which need not be in the state, in its partition. For a partition list it
// returns the lowest count.
func (r *Ranking) Ahead(job *core.Job, now time.Time) uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	x, ahead := r.current(now), uint32(math.MaxUint32)
	for _, partition := range job.Spec.Partitions() {
		ahead = min(ahead, x.aheadIn(partition, job))
	}
	return ahead
}

func (x *index) aheadIn(partition string, job *core.Job) (ahead uint32) {
	rivals, shared := make([]bool, len(x.classes)), make([]uint64, len(x.classes))
	for i, c := range x.classes {
		rivals[i], shared[i] = slices.Contains(c.spec.Partitions(), partition), c.priority
		if rivals[i] && c.list != "" && x.priorities.Moving() {
			shared[i] = x.priorities.OfClass(onlyIn(partition, c.spec))
		}
	}
	priorityOf := func(job core.Job) uint32 {
		job.Spec = onlyIn(partition, job.Spec)
		return x.priorities.Of(&job)
	}
	own := priorityOf(*job)
	for _, chunk := range x.rows {
		for i := range chunk {
			other := &chunk[i]
			if !rivals[other.class] || other.id == job.ID {
				continue
			}
			priority := x.priorities.At(other.weight, shared[other.class])
			if !x.classes[other.class].aging {
				priority = priorityOf(*x.view.Job(other.id))
			}
			if priority > own || priority == own && other.id < job.ID {
				ahead += other.starts
			}
		}
	}
	return ahead
}

// onlyIn returns a job's spec as a candidate in one of its partitions.
func onlyIn(partition string, spec *core.JobSpec) *core.JobSpec {
	if spec.On().Partitions == "" {
		return spec
	}
	there, terms := *spec, *spec.On()
	there.Partition, there.Terms, terms.Partitions = partition, &terms, ""
	return &there
}

// First returns the n jobs of the highest priority for which nodes exist, by ID, and the view that they are from.
func (r *Ranking) First(n int, now time.Time) (_ *state.View, jobs []*core.Job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var first []eligible.Rank
	var least uint32 // a later job must exceed it
	trim := func() {
		slices.SortStableFunc(first, func(a, b eligible.Rank) int { return cmp.Compare(b.Priority, a.Priority) })
		if len(first) > n {
			first, least = first[:n], first[n-1].Priority
		}
	}
	x := r.current(now)
	for _, chunk := range x.rows {
		for i := range chunk {
			if priority := x.priority(&chunk[i]); (priority > least || len(first) < n) && x.classes[chunk[i].class].placeable {
				if first = append(first, eligible.Rank{Priority: priority, ID: chunk[i].id}); len(first) == 2*n {
					trim()
				}
			}
		}
	}
	trim()
	for _, rank := range first {
		jobs = append(jobs, x.view.Job(rank.ID))
	}
	slices.SortFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
	return x.view, jobs
}

// Expire releases the copy and its view, unless there was a query since the last call.
func (r *Ranking) Expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.used {
		r.index = index{}
	}
	r.used = false
}

// current brings the index up to date. The caller holds mu.
func (r *Ranking) current(now time.Time) *index {
	x, view, site := &r.index, r.View(), r.Site()
	priorities := view.Priorities(now).With(site)
	changed, ok := x.changes.Next(view)
	if ok && site == x.site && priorities.ClusterSize() == x.priorities.ClusterSize() && len(x.classes) <= 2*x.baseSize+1024 {
		for _, job := range changed {
			x.rows.Delete(row{id: job.ID}, byID)
			if competes(job) {
				x.rows.Insert(x.rowOf(job), byID)
			}
		}
	} else {
		*x = index{changes: x.changes, site: site, priorities: priorities, rows: x.rows[:0], numbers: map[classKey]uint32{}}
		for job := range view.Pending() {
			if competes(job) {
				x.rows.Append(x.rowOf(job))
			}
		}
		x.baseSize = len(x.classes)
	}
	x.view, x.priorities, r.used = view, priorities, true
	for i := 0; i < len(x.classes) && priorities.Moving(); i++ {
		x.classes[i].priority = priorities.OfClass(x.classes[i].spec)
	}
	return x
}

func competes(job *core.Job) bool {
	return job.State == core.JobPending &&
		(job.Reason == core.ReasonNone || job.Reason == core.ReasonPriority || job.Reason == core.ReasonResources)
}

func (x *index) rowOf(job *core.Job) row {
	_, known := job.Earliest()
	key := classKey{
		Key: cluster.KeyOf(job.Spec), list: job.Spec.On().Partitions,
		placeable: job.Reason == core.ReasonNone || eligible.HasQueueReason(job),
		aging:     known && job.Held == core.NotHeld && job.StartedAt.IsZero() && (x.site == nil || job.Spec.On().Partitions == ""),
	}
	number, isNew := buffer.Number(x.numbers, key)
	if isNew {
		x.classes = append(x.classes, class{classKey: key, spec: job.Spec})
	}
	return row{job.ID, x.priorities.Weigh(job), number, job.Startable()}
}

func (x *index) priority(r *row) uint32 {
	if c := &x.classes[r.class]; c.aging {
		return x.priorities.At(r.weight, c.priority)
	}
	return x.priorities.Of(x.view.Job(r.id))
}
