package eligible

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
)

// A job may leave choices open: one of several partitions, preferred features, or a shorter time limit. In each partition a
// policy sees one variant: on preferred nodes unless that is later, and with the shortest time limit. Package validate
// extends the limit afterwards.

// variantKey is a request with its choices made.
type variantKey struct {
	of        *core.JobSpec
	partition string
	preferred bool   // only on nodes with the preferred features
	threads   uint32 // only on nodes with this many per core; 0: any
}

// variants holds the scratch space and the further results of assess.
type variants struct {
	rules    uint64 // counts their changes
	single   [1]*core.JobSpec
	assessed []Request

	// Of the last call of assess.
	several  bool
	possible []Request      // the variants that may start, if there were several
	takes    []cluster.Take // of all variants, likewise
}

// cachedVariants is the result of variantsOf for a cohort.
type cachedVariants struct {
	specs      []*core.JobSpec
	rules      uint64 // as in variants
	generation uint64 // the Queue's, if the specs depend on the nodes' threads; otherwise 0
}

// variantsOfCohort is variantsOf for a cohort's request. The caller must not change the list.
func (q *Queue) variantsOfCohort(c *cohort) []*core.JobSpec {
	known := &c.variants
	if known.specs != nil && known.rules == q.variants.rules && (known.generation == 0 || known.generation == q.generation) {
		return known.specs
	}
	specs := q.variantsOf(c.submitted)
	if len(specs) == 1 && specs[0] == c.submitted {
		return specs
	}
	*known = cachedVariants{specs: specs, rules: q.variants.rules}
	if slices.ContainsFunc(specs, func(s *core.JobSpec) bool { return s.On().Layout.HoldsCores() }) {
		known.generation = q.generation
	}
	return specs
}

// InPartition returns a request as it is in one of its partitions, with its full time limit.
func (a *Assessor) InPartition(spec *core.JobSpec, partition string) *core.JobSpec {
	if partition == spec.Partition {
		return spec
	}
	there := *spec
	there.Partition = partition
	a.Limits.Rules.Complete(&there)
	return &there
}

func (a *Assessor) variant(key variantKey) *core.JobSpec {
	if key == (variantKey{of: key.of, partition: key.of.Partition}) && key.of.On().MinTime == 0 {
		return key.of
	}
	spec := *a.InPartition(key.of, key.partition)
	on := spec.On()
	if on.MinTime > 0 && (spec.TimeLimit == core.Unlimited || on.MinTime < spec.TimeLimit) {
		spec.TimeLimit = on.MinTime
	}
	if key.preferred {
		spec.Terms = on.Preferred()
	}
	if key.threads > 0 {
		terms := *spec.On()
		terms.Constraint = core.JoinConstraints(terms.Constraint, fmt.Sprintf("%s=%d", core.LabelThreads, key.threads))
		spec.Terms = &terms
	}
	return &spec
}

// variantsOf returns the specs with which a job could run, until the next call. Most jobs have only their own.
func (a *Assessor) variantsOf(spec *core.JobSpec) (specs []*core.JobSpec) {
	on := spec.On()
	if on.Partitions == "" && on.MinTime == 0 && on.Prefer == "" && len(a.Match.ThreadVariants(on.Layout)) == 0 {
		a.variants.single[0] = spec
		return a.variants.single[:]
	}
	for _, partition := range spec.Partitions() {
		if !a.hasPartition(partition) {
			continue
		}
		add := func(preferred bool) {
			key := variantKey{of: spec, partition: partition, preferred: preferred}
			specs = append(specs, a.variant(key))
			for _, threads := range a.Match.ThreadVariants(specs[len(specs)-1].On().Layout) {
				key.threads = threads
				specs = append(specs, a.variant(key))
			}
		}
		if on.Prefer != "" {
			add(true)
		}
		add(false)
	}
	return specs
}

// assess returns a request for each partition in which a job may start: the variant that has room first there. If there
// is none, it returns one request with the Count 0, and perhaps a reason. They are valid until the next call.
func (a *Assessor) assess(submitted *core.JobSpec, specs []*core.JobSpec) (requests []Request, reason cluster.Verdict) {
	v := &a.variants
	requests = v.assessed[:0]
	defer func() { v.assessed = requests }()
	v.several = len(specs) != 1
	v.possible = v.possible[:0]
	v.takes = v.takes[:0]
	if !v.several {
		only, reason := a.assessVariant(submitted, specs[0])
		return append(requests, only), reason
	}
	var waiting Request
	for i, spec := range specs {
		r, why := a.assessVariant(submitted, spec)
		r.position = uint32(i)
		r.option = uint32(len(v.possible))
		v.takes = append(v.takes, r.Takes...)
		if r.Allowed > 0 {
			v.possible = append(v.possible, r)
			a.volatile = a.volatile || a.Match.Ground(r.Region).Partial()
		}
		switch last := len(requests) - 1; {
		case r.Allowed == 0:
			if waiting.Spec == nil && !refused(reason) && spec.On().Prefer == submitted.On().Prefer {
				waiting, reason = r, why // a preference is never the reason
			}
		case last < 0 || requests[last].Spec.Partition != spec.Partition:
			requests = append(requests, r)
		case a.availableAt(&r) < a.availableAt(&requests[last]):
			requests[last] = r
		}
	}
	if len(requests) == 0 {
		return append(requests, waiting), reason
	}
	return requests, cluster.Verdict{}
}

// earliest returns the one of a job's requests that has room first.
func (a *Assessor) earliest(requests []Request) Request {
	return slices.MinFunc(requests, func(x, y Request) int { return cmp.Compare(a.availableAt(&x), a.availableAt(&y)) })
}

type availableKey struct {
	need               core.Resources
	region, set, nodes uint32
	whole              bool
	split              *match.Split
}

func (r *Request) availableKey() availableKey {
	return availableKey{need: r.Need, region: r.Region, set: r.Set, nodes: r.Nodes, whole: r.Whole, split: r.Split}
}

// availableAt returns when enough nodes have room for a request, as inventory.Table.AvailableAt does for one. It
// considers unequal shares only for a start now.
func (a *Assessor) availableAt(r *Request) int64 {
	key := r.availableKey()
	at, known := a.available[key]
	if known {
		return at
	}
	times := make([]int64, 0, r.Nodes+1) // the earliest, ascending
	for row := range a.Match.Sets.Nodes(r.Set).All() {
		if r.Split != nil && !r.Need.FitsIn(a.Nodes.List[row].Capacity) {
			continue
		}
		at = a.Nodes.AvailableAt(row, r.Need, r.Whole)
		if len(times) < int(r.Nodes) || at < times[r.Nodes-1] {
			behind := sort.Search(len(times), func(i int) bool { return times[i] > at })
			times = slices.Insert(times, behind, at)
			times = times[:min(len(times), int(r.Nodes))]
		}
	}
	at = inventory.Never
	if len(times) == int(r.Nodes) {
		at = times[r.Nodes-1]
	}
	if at > 0 && r.Split != nil && a.Match.SplitFitsAt(r.Shape, 0) {
		at = 0
	}
	a.available[key] = at
	return at
}
