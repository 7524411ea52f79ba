package slurmfmt

import (
	"cmp"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// NodesTRES returns the total capacity of nodes.
func NodesTRES(nodes []*core.Node) TRES {
	var t TRES
	for _, n := range nodes {
		t.CPUs += uint64(n.Capacity.CPUs)
		t.MemoryMiB += n.Capacity.MemoryMiB
		t.Gres = t.Gres.Plus(n.Capacity.Gres)
	}
	t.Nodes, t.Billing = uint64(len(nodes)), t.CPUs
	return t
}

// NodeList returns the names of nodes as a host list.
func NodeList(nodes []*core.Node) string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name
	}
	return core.FoldHosts(names)
}

// PartitionJSON returns the JSON form of a partition that consists of nodes.
func PartitionJSON(p *core.Partition, nodes []*core.Node) Object {
	join := func(list []string) string { return strings.Join(list, ",") }
	total, defaultTime := NodesTRES(nodes), Unset()
	if p.TimeLimit > 0 {
		defaultTime = Limit(time.Duration(p.TimeLimit))
	}
	return Object{
		"name": p.Name, "alternate": "", "cluster": "", "node_sets": "", "grace_time": 0, "select_type": []string{},
		"nodes":    Object{"allowed_allocation": "", "configured": NodeList(nodes), "total": len(nodes)},
		"accounts": Object{"allowed": join(p.Allow.Accounts), "deny": join(p.Deny.Accounts)},
		"groups":   Object{"allowed": ""},
		"qos":      Object{"allowed": join(p.Allow.QOS), "deny": join(p.Deny.QOS), "assigned": p.QOS},
		"tres":     Object{"billing_weights": "", "configured": total.Format(Units{})},
		"cpus":     Object{"task_binding": 0, "total": total.CPUs},
		"defaults": Object{
			"memory_per_cpu": p.MemPerCPU, "partition_memory_per_cpu": NumberOr(p.MemPerCPU, Unset()),
			"partition_memory_per_node": Unset(), "time": defaultTime, "job": "",
		},
		"maximums": Object{
			"cpus_per_node": Infinite(), "cpus_per_socket": Infinite(), "memory_per_cpu": 0,
			"partition_memory_per_cpu": Unset(), "partition_memory_per_node": Number(0),
			"nodes": NumberOr(p.MaxNodes, Infinite()), "time": Limit(time.Duration(p.MaxTime)),
			"shares": 1, "oversubscribe": Object{"jobs": 1, "flags": []string{}}, "over_time_limit": Unset(),
		},
		"minimums":     Object{"nodes": p.MinNodes},
		"priority":     Object{"job_factor": p.Priority, "tier": p.Tier},
		"timeouts":     Object{"resume": Unset(), "suspend": Unset()},
		"partition":    Object{"state": []string{strings.ToUpper(cmp.Or(p.State, core.PartitionUp))}},
		"suspend_time": Unset(),
	}
}
