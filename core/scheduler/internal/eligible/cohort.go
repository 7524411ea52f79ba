package eligible

import (
	"cmp"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// cohort holds the assessment shared by pending jobs with the same owner and request.
// It fills one cache line, which is all that a pass over the queue reads.
type cohort struct {
	update      uint64 // the last Queue.Updates that refreshed it
	entry       Entry  // without Record and Priority
	association uint32 // of the request, which decides its priority
	eligible    bool   // request.Count and affordable are not 0
	limited     bool   // a variant has Takes, or allowances select among the variants
	licensed    bool   // request.Takes includes licenses
	reserved    bool   // an advance reservation restricts its jobs; see Assessor.Timed
	volatile    bool   // depends on the time or on running jobs, so every cycle assesses it again
	awaits      bool   // request.awaits is set
	version     uint32 // changes with the reason; never 0 once assessed
	affordable  uint32 // how many starts the allowances of its account leave room for
	choice      uint32 // in Queue.choices; 0: it is volatile, or has one variant
	generation  uint64 // of the caches that its numbers refer to

	*assessment
}

// assessment is the rest of a cohort.
type assessment struct {
	submitted *core.JobSpec
	request   Request
	others    []Request // in its other partitions
	refusal   cluster.Verdict
	variants  cachedVariants
	sortable  bool // when its choice changes, only the order of request and others does

	unfunded cluster.Verdict // why affordable is 0
}

// reason returns why the cohort's jobs cannot start.
func (c *cohort) reason() cluster.Verdict {
	if c.request.reached != nil {
		return c.request.reached.Verdict()
	}
	return cmp.Or(c.refusal, c.unfunded)
}

// cohorts finds the cohort of a request.
type cohorts struct {
	seed  maphash.Seed
	known map[uint64]*cohort
	live  int // refreshed in this cycle
}

func (cs *cohorts) of(spec *core.JobSpec) *cohort {
	if cs.known == nil {
		cs.seed, cs.known = maphash.MakeSeed(), map[uint64]*cohort{}
	}
	hash, slack := cs.hash(spec), hasSlackDeadline(spec)
	if c := cs.known[hash]; c != nil && sameRequest(c.submitted, spec, slack) {
		return c
	}
	if slack {
		spec = new(*spec)
		spec.Terms = new(*spec.Terms)
		spec.Terms.End = time.Time{}
	}
	c := &cohort{assessment: &assessment{submitted: spec}}
	cs.known[hash] = c
	return c
}

// hasSlackDeadline reports whether a deadline cannot shorten the time limit of any variant, because the job expires
// first. The job's record follows that, so its cohort needs no deadline.
func hasSlackDeadline(spec *core.JobSpec) bool {
	on := spec.On()
	fixedLimit := spec.TimeLimit != core.Unlimited && (on.Partitions == "" || !spec.Omits(core.OmittedTime))
	return !on.End.IsZero() && on.HetSize == 0 && (on.MinTime != 0 || fixedLimit)
}

// hash covers the fields in which requests commonly differ. A collision only costs an extra cohort.
func (cs *cohorts) hash(s *core.JobSpec) uint64 {
	type fields struct {
		numbers [6]uint64
		texts   [12]string
		omitted core.Omitted
	}
	on := s.On()
	return maphash.Comparable(cs.seed, fields{
		numbers: [...]uint64{uint64(s.Nodes), uint64(s.Tasks), uint64(s.CPUsPerTask), s.MemoryMiB, s.MemPerCPU, uint64(s.TimeLimit)},
		texts: [...]string{
			s.Partition, s.Account, s.QOS, s.User, string(s.Gres), string(on.Licenses), on.Constraint, on.NodeList,
			on.Exclude, on.Prefer, on.Partitions, on.Reservation,
		},
		omitted: s.From().Omitted,
	})
}

// prune drops the cohorts that a visit of all records did not use, once they are the majority.
func (cs *cohorts) prune(update uint64) {
	if len(cs.known) > 2*cs.live+64 {
		maps.DeleteFunc(cs.known, func(_ uint64, c *cohort) bool { return c.update != update })
	}
}

// sameRequest compares all fields except those known not to affect Assessor.assess. With slack, b's deadline is one.
func sameRequest(a, b *core.JobSpec, slack bool) bool {
	spec := func(s core.JobSpec) core.JobSpec {
		s.Name, s.Comment, s.WorkDir, s.Output, s.Error = "", "", "", "", ""
		s.Nice, s.Hold, s.Array, s.Terms, s.Origin = 0, false, nil, nil, nil
		return s
	}
	if spec(*a) != spec(*b) || a.From().Omitted != b.From().Omitted {
		return false
	}
	if a.Terms == b.Terms && !slack {
		return true
	}
	x, y := *a.On(), *b.On()
	x.Dependencies, y.Dependencies = nil, nil
	y.Begin, y.Input, y.Priority = x.Begin, x.Input, x.Priority
	if slack {
		y.End = time.Time{}
	}
	return x.Equal(&y)
}

// refresh brings a cohort up to date with this cycle.
func (q *Queue) refresh(c *cohort) {
	outdated := c.volatile || c.generation != q.generation
	reordered := !outdated && q.choices.changedSince(c.choice, c.update)
	counted := c.limited || q.allowances != nil || c.affordable != math.MaxUint32
	c.update = q.Updates
	q.cohorts.live++
	if !outdated && !reordered && !counted {
		return
	}
	r := &c.request
	reached := r.reached
	switch {
	case reordered && !counted && c.sortable:
		q.reorder(c)
	case outdated || c.choice != 0:
		q.reassess(c)
	case len(r.Takes) > 0:
		r.Allowed, r.reached = q.Limits.room(r.Takes)
		if q.atNodeLimit(r) || q.mayReclaim(r) {
			q.reassess(c)
		}
	}
	unfunded := c.unfunded
	c.affordable, c.unfunded = q.affordable(r)
	c.eligible = r.Allowed > 0 && c.affordable > 0
	if r.reached != reached || c.unfunded != unfunded {
		c.version++
	}
}

func (q *Queue) reassess(c *cohort) {
	q.volatile = !c.submitted.On().End.IsZero() // a deadline shortens the time limit
	timed := q.Timed
	q.Timed = false
	requests, refusal := q.assess(c.submitted, q.variantsOfCohort(c))
	c.others = c.others[:0]
	c.choice = 0
	c.sortable = len(requests) == len(q.variants.possible)
	if c.submitted.On().Partitions != "" && requests[0].Spec != nil {
		for i := range requests {
			requests[i].Association = q.associations.of(requests[i].Spec, q.Priorities)
		}
	}
	if len(requests) > 1 {
		q.orderAlternatives(requests, q.availableAt)
		requests = q.affordableOnly(requests)
		c.others = append(c.others, requests[1:]...)
		q.HasLists = true
	}
	next := &requests[0]
	c.reserved, q.Timed = q.Timed, q.Timed || timed
	fresh := c.generation != q.generation
	if fresh && next.Spec != nil && c.submitted.On().Partitions != "" {
		c.entry = Entry{}
	} else if fresh {
		c.association = q.associations.of(c.submitted, q.Priorities)
		c.entry = Entry{}
	}
	if fresh || refusal != c.refusal {
		c.version++
	}
	q.setRequest(c, next, fresh)
	takes := next.Takes
	if q.variants.several && !q.volatile {
		c.choice = q.watchChoice(q.variants.possible)
		takes = q.variants.takes
	}
	c.limited = len(takes) > 0 || (c.choice != 0 && q.allowances != nil)
	c.awaits = next.awaits != nil
	c.licensed = slices.ContainsFunc(next.Takes, func(t cluster.Take) bool { return t.Scope == cluster.OfLicense })
	if !q.volatile {
		q.watches.add(&q.associations, c.association, takes, q.Limits.Usage)
	}
	c.refusal, c.volatile, c.generation = refusal, q.volatile, q.generation
}

// reorder is reassess for a sortable cohort without limits.
func (q *Queue) reorder(c *cohort) {
	order, v := q.choices.all[c.choice-1].order, &q.variants
	v.possible = append(append(v.possible[:0], c.request), c.others...)
	q.orderAlternatives(v.possible, func(r *Request) int64 { return int64(order[r.option]) })
	copy(c.others, v.possible[1:])
	if next := &v.possible[0]; next.kind != 0 { // it was the first before
		c.request, c.association = *next, next.Association
		c.entry.Kind, c.entry.Association = next.kind, next.Association
	} else {
		q.setRequest(c, next, false)
	}
}

// setRequest gives a cohort its first request, and the entry that follows from it.
func (q *Queue) setRequest(c *cohort, next *Request, fresh bool) {
	if old := &c.request; next.Spec != nil {
		if c.submitted.On().Partitions != "" {
			c.association = next.Association
		}
		next.Association = c.association
		k := q.Groups.Kinds[c.entry.Kind]
		sameShape := next.Set == old.Set && next.Nodes == old.Nodes && next.Need == old.Need && next.Split == old.Split
		if fresh || !sameShape || next.TimeLimit != old.TimeLimit || next.position != old.position {
			k.Footprint, k.Bucket = q.Groups.of(next, q.Limits.Level(next.Spec))
		}
		k.Tier = next.Tier
		k.Set = next.Set
		k.Memory = MiB(next.least().MemoryMiB)
		k.TimeLimit = next.TimeLimit
		c.entry.Association = next.Association
		if c.entry.Kind == 0 || k != q.Groups.Kinds[c.entry.Kind] {
			c.entry.Kind = q.Groups.number(k)
		}
		next.kind = c.entry.Kind
	}
	c.request = *next
}

// hasVariants reports whether a job of the cohort may run in another way than its request says.
func (c *cohort) hasVariants() bool { return c.volatile || c.choice != 0 }
