package scheduler

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// limitedCandidate returns the candidate for a variant of a request under the limits that depend on where it
// runs: on its node count, its nodes and its partition. Apply would refuse a start that breaks one of them.
func (p *picture) limitedCandidate(request, spec *core.JobSpec, form shape, region uint32) (c candidate, barred verdict) {
	class := p.gate.classes.Of(p.gate.rules, spec)
	if form.nodes != spec.Nodes {
		barred = class.Standing(spec, form.nodes)
	}
	if barred == (verdict{}) && class.DependsOnNodes(spec) {
		form, barred = p.allowedNodes(class, spec, form)
	}
	if barred != (verdict{}) {
		return c, barred
	}
	if c = p.candidate(spec, form, region); spec.Partition != request.Partition {
		c.count, barred = class.RoomFrom(p.gate.classes.Of(p.gate.rules, request), c.count, p.currentUsage)
	}
	if barred != (verdict{}) {
		return candidate{}, barred
	}
	return c, barred
}

// currentUsage returns the usage of a limit, and has the next picture assess the request again.
func (p *picture) currentUsage(count *cluster.Count) uint64 {
	p.passing = true
	return p.gate.used(count)
}

// allowedNodes removes from a shape the nodes on which the job would exceed a limit.
func (p *picture) allowedNodes(class *cluster.Class, spec *core.JobSpec, form shape) (shape, verdict) {
	nodes := make([]*core.Node, 0, form.size)
	for row, node := range p.nodes {
		if p.shapes.has(form.set, uint32(row)) {
			nodes = append(nodes, node)
		}
	}
	kept, barred := class.WithinLimits(spec, form.nodes, nodes, p.currentUsage)
	if barred == (verdict{}) && len(kept) < len(nodes) {
		rows := make([]int, len(kept))
		for i, node := range kept {
			rows[i] = int(p.rows[node.Name])
		}
		form.set, form.size = p.shapes.addRows(rows), uint32(len(rows))
	}
	return form, barred
}

// widestAllowed returns the largest node count from least to most that limits allow a job, or least.
func (p *picture) widestAllowed(spec *core.JobSpec, least, most uint32) uint32 {
	class := p.gate.classes.Of(p.gate.rules, spec)
	for most > least && class.Standing(spec, most) != (verdict{}) {
		most--
	}
	return most
}
