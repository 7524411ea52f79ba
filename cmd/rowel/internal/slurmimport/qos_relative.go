package slurmimport

import (
	"maps"
	"slices"
	"strings"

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
		for _, l := range q.amounts {
			for _, key := range slices.Sorted(maps.Keys(l)) {
				if resource := strings.TrimPrefix(key, limitPerNode); totals[resource] > 0 {
					l[key] = limit{totals[resource] * min(l[key].most, 100) / 100, l[key].at}
				} else if core.IsTRES(resource) {
					im.note(Restriction, l[key].at, "the percentage of %s is left out, because its total is unknown: set an amount", resource)
					delete(l, key)
				}
			}
		}
		im.setLimits(q)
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
		totals[limitNodes]++
		totals[limitCPUs] += uint64(n.cpus)
		totals[limitMemory] += n.memory
		for _, item := range n.gres.Items() {
			totals["gres/"+item.Name] += uint64(item.Count)
			if item.Type != "" {
				totals["gres/"+item.Name+":"+item.Type] += uint64(item.Count)
			}
		}
	}
	return totals
}
