package scheduler

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A job may leave something open: in which of several partitions it runs, on which nodes it would rather
// run, and a shorter time limit that will do. A policy is shown one variant of it: in the partition where it would start
// first, on nodes that it prefers if that is no later, with the shortest limit. Once the plan stands, a start gets as much time as delays nobody.

// variant names a spec with what is left open decided.
type variant struct {
	of        *core.JobSpec
	partition string
	preferred bool   // only on nodes that it prefers
	threads   uint32 // only on nodes with so many per core; 0: any
}

// variantsOf returns the specs with which a job could run: most have one, their own.
func (p *picture) variantsOf(spec *core.JobSpec) []*core.JobSpec {
	on := spec.On()
	lesser := p.lesserThreads(on.Layout)
	if on.Partitions == "" && on.MinTime == 0 && on.Prefer == "" && len(lesser) == 0 {
		p.single[0] = spec
		return p.single[:]
	}
	var specs []*core.JobSpec
	for _, name := range spec.Partitions() {
		if len(p.section) > 0 && !slices.Contains(p.section, name) {
			continue
		}
		add := func(preferred bool) {
			specs = append(specs, p.vary(variant{spec, name, preferred, 0}))
			for _, threads := range lesser {
				specs = append(specs, p.vary(variant{spec, name, preferred, threads}))
			}
		}
		if on.Prefer != "" {
			add(true)
		}
		add(false)
	}
	return specs
}

// vary returns a variant's spec: the one of the last picture, if that had it.
func (p *picture) vary(as variant) *core.JobSpec {
	known := p.before[as]
	if known == nil {
		made, on := *as.of, as.of.On()
		made.Partition = as.partition
		if on.MinTime > 0 && (made.TimeLimit == core.Unlimited || on.MinTime < made.TimeLimit) {
			made.TimeLimit = on.MinTime
		}
		if as.preferred {
			made.Terms = on.Preferred()
		}
		if as.threads > 0 {
			terms := *made.On()
			terms.Constraint = core.JoinConstraints(terms.Constraint, fmt.Sprintf("%s=%d", core.LabelThreads, as.threads))
			made.Terms = &terms
		}
		known = &made
	}
	p.variants[as] = known
	return known
}

// assess returns a pending record as a candidate, or else why it waits. It caches nothing.
func (p *picture) assess(job *core.Job, again *requeuedElements) (candidate, verdict) {
	count, _, barred := p.ready(job, again)
	if count == 0 {
		return candidate{}, barred
	}
	var alone cohort
	if alone.template, alone.barred = p.assessRequest(job.Spec); alone.template.count == 0 {
		return candidate{}, alone.reason()
	}
	alone.template.job = job
	return alone.template, verdict{}
}

// assessRequest is assessAs for the variant of a request that has room first.
func (p *picture) assessRequest(request *core.JobSpec) (best candidate, barred verdict) {
	specs := p.variantsOf(request)
	if len(specs) == 1 {
		return p.assessAs(request, specs[0])
	}
	p.passing = true
	earliest := int64(math.MaxInt64)
	for _, spec := range specs {
		c, why := p.assessAs(request, spec)
		if c.count > 0 {
			if at := p.roomFor(&c); best.count == 0 || at < earliest {
				best, barred, earliest = c, verdict{}, at
			}
		} else if best.spec == nil && barred == (verdict{}) && spec.On().Prefer == request.On().Prefer {
			best, barred = c, why // a preference is never the reason
		}
	}
	return best, barred
}

// roomFor returns when enough nodes of a candidate's set have room for it.
func (p *picture) roomFor(c *candidate) int64 {
	asked := ask{request{c.need, c.region}, c.nodes, c.alone}
	at, known := p.rooms[asked]
	if !known {
		var when []int64
		for row := range p.nodes {
			if p.shapes.has(c.set, uint32(row)) {
				when = append(when, p.outlook.roomFrom(row, c.need, c.alone))
			}
		}
		slices.Sort(when)
		at = when[c.nodes-1]
		p.rooms[asked] = at
	}
	return at
}

// elsewhere returns the partition that was chosen for a candidate, if it is not its own.
func (c *candidate) elsewhere() string {
	if c.spec.Partition == c.job.Spec.Partition {
		return ""
	}
	return c.spec.Partition
}

// stretch gives starts with the shortest limit that will do as much time as their jobs ask for, and as
// delays nobody whom the plan keeps a place for, nor a reservation.
func (l *ledger) stretch(starts []core.Start) {
	for i := range starts {
		start := &starts[i]
		c := l.flexible[start.Job]
		if c == nil {
			continue
		}
		limit := c.job.LimitAt(l.picture.now)
		for _, expected := range l.expected {
			left := expected.At.Sub(l.picture.now).Truncate(time.Second)
			waited := slices.ContainsFunc(expected.Nodes, func(name string) bool { return slices.Contains(start.Nodes, name) })
			if waited && !expected.At.IsZero() && (limit == core.Unlimited || left < limit) {
				limit = left
			}
		}
		shortest := c.spec.LimitAt(l.picture.now)
		if limit != core.Unlimited && limit < shortest || !l.picture.opens(c.spec, limit, start.Nodes) {
			limit = shortest
		}
		if limit != c.job.Spec.TimeLimit {
			start.TimeLimit = limit
		}
	}
}

// opens reports whether no reservation is in the way of a job that runs on nodes for so long.
func (p *picture) opens(spec *core.JobSpec, limit time.Duration, nodes []string) bool {
	as := *spec
	as.TimeLimit = limit
	ground, barred := p.gate.rules.Ground(&as, p.now)
	return barred == (cluster.Verdict{}) && !slices.ContainsFunc(nodes, func(node string) bool { return !p.gate.rules.Open(ground, node) })
}
