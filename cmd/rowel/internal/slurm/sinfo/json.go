package sinfo

import (
	"maps"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

type object = slurmfmt.Object

func linesJSON(lines []*Line, s *site) []object {
	list, partitions := []object{}, map[*core.Partition]object{}
	for _, l := range lines {
		if partitions[l.partition] == nil {
			members := view.List(s.members(l.partition), func(n *node) *core.Node { return n.Node })
			partitions[l.partition] = slurmattr.PartitionOf(s.spec, l.partition, members).JSON()
		}
		line := lineJSON(l)
		line["partition"], line["cluster"] = partitions[l.partition], s.spec.Slurm.Name()
		list = append(list, line)
	}
	return list
}

func lineJSON(l *Line) object {
	span := func(nodes []*node, value func(*node) uint64) object {
		least, most := extremes(nodes, value)
		return object{"minimum": least, "maximum": most}
	}
	withCounts := func(o object, c counts) object {
		maps.Copy(o, object{"allocated": c.allocated, "idle": c.idle, "other": c.other, "total": c.total})
		return o
	}
	first, addresses, hostnames := l.first(), []string{}, []string{}
	for _, n := range l.nodes {
		addresses, hostnames = append(addresses, address(n)), append(hostnames, hostname(n))
	}
	processors, mem := withCounts(span(l.nodes, cpus), l.cpuCounts()), span(l.nodes, memory)
	processors["load"], processors["per_node"] = span(l.withLoad(), load100), object{"max": slurmfmt.Infinite()}
	least, most := extremes(l.withFreeMemory(), freeMemory)
	mem["allocated"], mem["free"] = first.Allocated.MemoryMiB, object{
		"minimum": slurmfmt.NumberOr(least, slurmfmt.Unset()), "maximum": slurmfmt.NumberOr(most, slurmfmt.Unset()),
	}
	return object{
		"node": object{"state": slurmfmt.List(strings.ToUpper(strings.Join(first.state.complete(), ",")))},
		"nodes": withCounts(
			object{"nodes": names(l.nodes), "hostnames": hostnames, "addresses": addresses}, l.nodeCounts(),
		),
		"cpus": processors, "memory": mem, "disk": span(l.nodes, disk), "weight": span(l.nodes, weight),
		"sockets": span(l.nodes, sockets), "cores": span(l.nodes, cores), "threads": span(l.nodes, threads),
		"features": object{"total": first.features, "active": first.features},
		"gres":     object{"total": first.Capacity.Gres, "used": gresUsed(first)},
		"reason": object{
			"description": reason(first), "time": slurmfmt.Timestamp(reasonTime(first)).Number, "user": first.DrainedBy,
		},
		"reservation": first.reservation, "port": 0, "comment": first.Notes.Comment, "extra": first.Notes.Extra,
		"resource_spec": object{"cpus": "", "memory": 0},
	}
}
