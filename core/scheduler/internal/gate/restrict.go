package gate

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// restrictions applies verdicts to the candidates of one Select, and shares the results among those that are alike.
type restrictions struct {
	queue    *eligible.Queue
	excluded map[*eligible.Candidate]*exclusion // all that the rules have excluded for it so far
	unions   map[[2]*exclusion]*exclusion
	sets     map[setKey]uint32
	requests map[requestKey]eligible.Request
}

type setKey struct {
	set     uint32
	without *exclusion
}

type requestKey struct {
	spec    *core.JobSpec
	without *exclusion
}

func newRestrictions(q *eligible.Queue) *restrictions {
	return &restrictions{
		queue: q, excluded: map[*eligible.Candidate]*exclusion{}, unions: map[[2]*exclusion]*exclusion{},
		sets: map[setKey]uint32{}, requests: map[requestKey]eligible.Request{},
	}
}

// apply restricts a candidate by a verdict, and returns the reason if that leaves it no start.
func (r *restrictions) apply(c *eligible.Candidate, v *ruleVerdict) (reason string) {
	if v.deferred != "" {
		c.Count = min(c.Count, v.allow)
		if c.Count == 0 {
			return v.deferred
		}
	}
	for _, e := range v.exclusions {
		if !r.exclude(c, e) {
			return e.reason
		}
	}
	return ""
}

// exclude keeps a job off nodes, and reports whether it can run on the others. Where the job's node count or its set was
// Rowel's choice, that is made again.
func (r *restrictions) exclude(c *eligible.Candidate, e *exclusion) (possible bool) {
	q := r.queue
	all := r.union(r.excluded[c], e)
	r.excluded[c] = all
	if !q.Match.Sets.Nodes(c.Set).Overlaps(e.in(&q.Nodes)) {
		return true
	}
	if !q.HasChosenNodes(c) && r.removeFromSet(c, e) {
		return true
	}
	key := requestKey{spec: c.Spec, without: all}
	request, known := r.requests[key]
	if !known {
		request = q.RequestWithout(c, all.names)
		r.requests[key] = request
	}
	return q.Replace(c, request)
}

// removeFromSet does so only if enough nodes are left, and reports that.
func (r *restrictions) removeFromSet(c *eligible.Candidate, e *exclusion) bool {
	q := r.queue
	sets, key := &q.Match.Sets, setKey{set: c.Set, without: e}
	if _, known := r.sets[key]; !known {
		left := q.Nodes.NewSet()
		left.AddExcept(sets.Nodes(c.Set), e.in(&q.Nodes))
		r.sets[key] = sets.AddRows(slices.Collect(left.All()))
	}
	if sets.Nodes(r.sets[key]).Len() < c.Nodes {
		return false
	}
	c.Restrict(r.sets[key])
	return true
}

// union returns the nodes of two exclusions, of which the first may be nil.
func (r *restrictions) union(a, b *exclusion) *exclusion {
	if a == nil {
		return b
	}
	key := [2]*exclusion{a, b}
	if r.unions[key] == nil {
		r.unions[key] = &exclusion{names: slices.Concat(a.names, b.names)}
	}
	return r.unions[key]
}
