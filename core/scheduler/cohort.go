package scheduler

import (
	"hash/maphash"
	"maps"
	"reflect"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// cohort holds the assessment shared by pending jobs with the same owner and request.
type cohort struct {
	// A pass over the queue reads only these, which share a cache line.
	draw     uint64 // the last picture that refreshed it
	entry    entry  // without at and priority
	family   uint32 // kin of the request as submitted, which decides its priority
	eligible bool   // template.count is not 0

	generation uint64 // of the caches that its numbers refer to
	version    uint32 // changes with the reason; never 0 once assessed
	passing    bool   // depends on the time or on running jobs, so every picture assesses it again

	template candidate // without the fields of a single job; count 0: cannot start
	barred   verdict
	request  *core.JobSpec
}

// reason returns why the cohort's jobs cannot start.
func (c *cohort) reason() verdict {
	if c.template.reached != nil {
		return c.template.reached.Verdict()
	}
	return c.barred
}

// cohorts finds the cohort of a request.
type cohorts struct {
	seed  maphash.Seed
	known map[uint64]*cohort
	live  int // refreshed by this picture
}

func (cs *cohorts) of(spec *core.JobSpec) *cohort {
	if cs.known == nil {
		cs.seed, cs.known = maphash.MakeSeed(), map[uint64]*cohort{}
	}
	hash := cs.hash(spec)
	c := cs.known[hash]
	if c == nil || !sameRequest(c.request, spec) {
		c = &cohort{request: spec}
		cs.known[hash] = c
	}
	return c
}

// hash covers the fields in which requests commonly differ. A collision only costs an extra cohort.
func (cs *cohorts) hash(s *core.JobSpec) uint64 {
	on := s.On()
	h := maphash.Comparable(cs.seed, cluster.KeyOf(s))
	for _, n := range [...]uint64{
		uint64(s.Nodes), uint64(s.Tasks), uint64(s.CPUsPerTask), s.MemoryMiB, s.MemPerCPU, uint64(s.TimeLimit),
	} {
		h = mix(h, n)
	}
	for _, text := range [...]string{
		string(s.Gres), string(on.Licenses), on.Constraint, on.NodeList, on.Exclude, on.Prefer, on.Partitions, on.Reservation,
	} {
		h = mix(h, maphash.String(cs.seed, text))
	}
	return h
}

// prune drops the cohorts that a picture did not use, once they are the majority.
func (cs *cohorts) prune(draw uint64) {
	if len(cs.known) > 2*cs.live+64 {
		maps.DeleteFunc(cs.known, func(_ uint64, c *cohort) bool { return c.draw != draw })
	}
	cs.live = 0
}

// sameRequest compares all fields except those known not to affect assessRequest.
func sameRequest(a, b *core.JobSpec) bool {
	spec := func(s core.JobSpec) core.JobSpec {
		s.Name, s.Comment, s.WorkDir, s.Output, s.Error = "", "", "", "", ""
		s.Nice, s.Hold, s.Array, s.Terms, s.Origin = 0, false, nil, nil, nil
		return s
	}
	terms := func(t core.Terms) core.Terms {
		t.Begin, t.Dependencies, t.Input, t.Priority = time.Time{}, nil, "", 0
		return t
	}
	return a == b || spec(*a) == spec(*b) && (a.Terms == b.Terms || reflect.DeepEqual(terms(*a.On()), terms(*b.On())))
}

// refresh brings a cohort up to date with this picture.
func (p *picture) refresh(c *cohort) {
	c.draw = p.draws
	p.cohorts.live++
	t := &c.template
	reached := t.reached
	if c.passing || c.generation != p.generation {
		p.reassess(c)
	} else if len(t.takes) > 0 {
		t.count, t.reached = p.gate.room(t.takes)
	}
	c.eligible = t.count > 0
	if t.reached != reached {
		c.version++
	}
}

func (p *picture) reassess(c *cohort) {
	p.passing = !c.request.On().End.IsZero() // a deadline shortens the time limit
	next, barred := p.assessRequest(c.request)
	was, fresh := &c.template, c.generation != p.generation
	if fresh {
		c.family = p.kin.of(c.request, p.order)
	}
	if fresh || barred != c.barred {
		c.version++
	}
	if next.spec != nil {
		if next.kin = c.family; next.spec.Partition != c.request.Partition {
			next.kin = p.kin.of(next.spec, p.order)
		}
		if fresh || next.set != was.set || next.nodes != was.nodes || next.limit != was.limit {
			c.entry.groups = p.vacancy.groupsOf(&next, p.gate.levelOf(next.spec))
		}
		c.entry = entry{
			tier: next.tier, set: next.set, kin: next.kin, memory: mebibytes(next.need.MemoryMiB), limit: next.limit,
			groups: c.entry.groups,
		}
	}
	c.template, c.barred, c.passing, c.generation = next, barred, p.passing, p.generation
}
