package input

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// A partition's limit on CPUs per node reaches a policy as a generic resource of every node, of which the partition's
// jobs take one for each CPU. So every policy places, reserves and preempts by it.

func cpuKind(partition string) core.GresItem { return core.GresItem{Name: "cpus@" + partition} }

// withCPUs adds to a demand the CPUs that count toward a partition's limit, if it has one.
func (t *gresTable) withCPUs(d demand, spec *core.JobSpec, cpus uint32) demand {
	if len(t.limited) > 0 && slices.ContainsFunc(t.limited, func(p *core.Partition) bool { return p.Name == spec.Partition }) {
		d.partition, d.cpus = spec.Partition, cpus
	}
	return d
}

// addCPULimits writes these resources for all nodes.
func (b *Builder) addCPULimits(nodes *inventory.Table) {
	c, kinds := &b.Picture.Gres, len(b.gres.kinds)
	for _, p := range b.gres.limited {
		kind, _ := b.gres.find(cpuKind(p.Name).Name, "")
		for row, left := range nodes.CPUsLeft(p) {
			c.Total[row*kinds+kind], c.Free[row*kinds+kind] = p.MaxCPUsPerNode, left
		}
	}
}
