package slurmimport

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// convertRelative turns the percentages of each QOS with the flag Relative into amounts: of its partition, or else of
// the cluster.
func (im *importer) convertRelative(all []*partition) {
	for _, name := range slices.Sorted(maps.Keys(im.qos)) {
		q, whole := im.qos[name], core.Partition{}
		if q.relative == nil {
			continue
		}
		if at := slices.IndexFunc(all, func(p *partition) bool { return p.QOS == name }); at >= 0 {
			whole = all[at].Partition
		}
		totals := im.totals(whole)
		for i, l := range q.amounts {
			switch {
			case l.key.Measure == slurmattr.Minutes || l.key.Measure == slurmattr.Budget || !core.IsTRES(l.Resource):
			case totals[l.Resource] > 0:
				q.amounts[i].Most = new(totals[l.Resource] * min(*l.Most, 100) / 100)
			default:
				im.note(Restriction, l.at, "the percentage of %s is left out, because its total is unknown: set an amount", l.Resource)
				q.amounts[i].Most = nil
			}
		}
		q.Limits = im.convertLimits(slurmattr.QOS, q.amounts)
		im.note(Changed, q.relative, "the percentages became amounts, which do not follow later changes of the nodes")
	}
}

// totals returns the resources of a partition's nodes by their names as TRES, or nil if features select its nodes.
func (im *importer) totals(p core.Partition) map[string]uint64 {
	if p.Select != "" {
		return nil
	}
	totals := map[string]uint64{}
	members, _ := core.ExpandHosts(p.Nodes) // the import has written the list
	slices.Sort(members)
	for _, n := range im.nodes {
		if _, member := slices.BinarySearch(members, n.name); !member && p.Nodes != "" {
			continue
		}
		for name, count := range (core.Resources{CPUs: n.cpus, MemoryMiB: n.memory, Gres: n.gres}).Named() {
			totals[name] += count
		}
	}
	delete(totals, "billing") // Named ignores the partition's weights
	return totals
}
