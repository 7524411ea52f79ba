package cluster

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// A reservation of parts holds amounts, not particular cores or GPUs. Its jobs together stay within them, and other jobs
// leave free what its jobs do not use. Licenses are counted in the same way, as the resources of one imaginary node.

// licenseNode is the name of that node.
const licenseNode = ""

// reservedPart is what one reservation holds on one node.
type reservedPart struct {
	core.Resources
	of int // index in Rules.reservations
}

// indexParts lists the parts by node, and notes which of their reservations are ever in effect together.
func indexParts(list []reservation) map[string][]reservedPart {
	parts := map[string][]reservedPart{}
	for i := range list {
		if list[i].Licenses != "" {
			list[i].parts[licenseNode] = core.Resources{Gres: list[i].Licenses}
		}
		for _, node := range slices.Sorted(maps.Keys(list[i].parts)) {
			parts[node] = append(parts[node], reservedPart{list[i].parts[node], i})
			for _, other := range parts[node] {
				if _, known := list[i].concurrent[other.of]; !known {
					overlap := other.of == i || list[i].Overlaps(list[other.of].Reservation)
					list[i].concurrent[other.of], list[other.of].concurrent[i] = overlap, overlap
				}
			}
		}
	}
	return parts
}

// Holding is what a running job has of a partly reserved node.
type Holding struct {
	core.Resources
	Reservation string
	End         time.Time // zero: it has no time limit
}

// Holdings are the jobs on partly reserved nodes, by node, and those with licenses.
type Holdings map[string][]Holding

// Clone returns a copy to which Rules.Hold can add.
func (h Holdings) Clone() Holdings {
	clone := make(Holdings, len(h))
	for _, node := range slices.Sorted(maps.Keys(h)) {
		clone[node] = slices.Clip(h[node])
	}
	return clone
}

// HoldingsOf returns the holdings of jobs that have resources.
func (r *Rules) HoldingsOf(jobs iter.Seq[*core.Job]) Holdings {
	held := Holdings{}
	for job := range jobs {
		r.Hold(held, job)
	}
	return held
}

// Hold adds a job that has resources.
func (r *Rules) Hold(held Holdings, job *core.Job) {
	end, _ := job.ExpectedEnd()
	on := job.Spec.On()
	for _, p := range job.Placements {
		if r.parts[p.Node] != nil {
			held[p.Node] = append(held[p.Node], Holding{job.Holds(p), on.Reservation, end})
		}
	}
	if on.Licenses != "" && r.parts[licenseNode] != nil {
		held[licenseNode] = append(held[licenseNode], Holding{core.Resources{Gres: on.Licenses}, on.Reservation, end})
	}
}

// Divides reports whether a reservation that bears on a ground holds only a part of a node.
func (r *Rules) Divides(g Ground, node string) bool {
	return g.partial && slices.ContainsFunc(r.parts[node], func(p reservedPart) bool { return p.of == g.own-1 || g.shuts(p.of) })
}

// Leaves reports whether the parts reserved on a node leave a job on a ground what it needs there, beside the jobs in
// held. With the zero time, the answer does not depend on what runs on the node.
func (r *Rules) Leaves(g Ground, node *core.Node, need core.Resources, held []Holding, now time.Time) bool {
	need.MemoryMiB = 0
	for _, part := range r.parts[node.Name] {
		typed := slices.ContainsFunc(part.Gres.Items(), func(item core.GresItem) bool { return item.Type != "" })
		if typed && !now.IsZero() && need.Gres.Count(core.GresShard) == 0 && need.FitsIn(node.Free()) {
			need = need.From(node.Free()) // the types that the job will get
		}
		if part.of == g.own-1 && !part.holds(need.Plus(r.usedOf(part, held))) ||
			g.shuts(part.of) && !need.FitsIn(r.beside(g, part, node, held, now)) {
			return false
		}
	}
	return true
}

// holds reports whether an amount is within the part, in the resources that the part names.
func (p *reservedPart) holds(used core.Resources) bool {
	return (p.CPUs == 0 || used.CPUs <= p.CPUs) && !slices.ContainsFunc(p.Gres.Items(), func(item core.GresItem) bool {
		return used.Gres.Count(item.Name) > p.Gres.Count(item.Name)
	})
}

func (r *Rules) usedOf(part reservedPart, held []Holding) (used core.Resources) {
	for _, h := range held {
		if h.Reservation == r.reservations[part.of].Name {
			used = used.Plus(h.Resources)
		}
	}
	return used
}

// beside returns what a node has left for other jobs while a part is reserved.
func (r *Rules) beside(g Ground, part reservedPart, node *core.Node, held []Holding, now time.Time) core.Resources {
	own, left := &r.reservations[part.of], node.Capacity
	if start, _ := own.Period(now); start.After(now) {
		held = slices.DeleteFunc(slices.Clone(held), func(h Holding) bool { return !h.End.IsZero() && !h.End.After(start) })
	}
	for _, h := range held {
		left = left.Minus(h.Resources)
	}
	for _, other := range r.parts[node.Name] {
		if !g.shuts(other.of) || !own.concurrent[other.of] {
			continue
		}
		used := r.usedOf(other, held)
		if node.Name == licenseNode && !isRetiredOff(r.jobs.RecountLicenses) {
			used = core.Resources{}
		}
		left.CPUs -= min(left.CPUs, other.CPUs-min(other.CPUs, used.CPUs))
		for _, item := range other.Gres.Items() {
			unused := uint64(item.Count) - min(uint64(item.Count), used.Gres.CountOf(item))
			kept, _ := core.Gres(fmt.Sprint(gresName(item), ":", min(unused, left.Gres.CountOf(item)))).From(left.Gres)
			left.Gres = left.Gres.Minus(kept)
		}
	}
	return left
}

// LeavesLicenses returns why the reservations of others keep a job on a ground from its licenses.
func (r *Rules) LeavesLicenses(g Ground, job *core.JobSpec, held Holdings, now time.Time) Verdict {
	all, asked := &core.Node{Name: licenseNode, Capacity: core.Resources{Gres: r.spec.Licenses}}, job.On().Licenses
	for _, part := range r.parts[licenseNode] {
		for _, item := range asked.Items() {
			if g.shuts(part.of) && part.Gres.Count(item.Name) > 0 &&
				r.beside(g, part, all, held[licenseNode], now).Gres.CountOf(item) < uint64(item.Count) {
				return Why(core.ReasonLicenses, "licenses_reserved", gresName(item), r.reservations[part.of].Name)
			}
		}
	}
	return Verdict{}
}

// RefusesParts returns why reserved parts and licenses forbid a job to start now with these needs on these nodes.
func (r *Rules) RefusesParts(job *core.JobSpec, nodes []*core.Node, needs []core.Resources, held Holdings, now time.Time) Verdict {
	g, _ := r.Ground(job, now)
	for i, node := range nodes {
		if !r.Leaves(g, node, needs[i], held[node.Name], now) {
			return Why(core.ReasonResources, "node_reserved", node.Name)
		}
	}
	return r.LeavesLicenses(g, job, held, now)
}

// ReservesParts reports whether any reservation holds parts of nodes, or licenses.
func (r *Rules) ReservesParts() bool { return len(r.parts) > 0 }
