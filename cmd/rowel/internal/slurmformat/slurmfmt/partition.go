package slurmfmt

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// ComparePartitions gives the order of listings: by Order, with 0 last, and then by name.
func ComparePartitions(a, b *core.Partition) int {
	position := func(p *core.Partition) uint64 { return cmp.Or(uint64(p.Order), math.MaxUint64) }
	return cmp.Or(cmp.Compare(position(a), position(b)), strings.Compare(a.Name, b.Name))
}

// ListedPartitions returns a copy of the partitions in the order of listings.
func ListedPartitions(spec *core.ClusterSpec) []core.Partition {
	return slices.SortedFunc(slices.Values(spec.Partitions), func(a, b core.Partition) int { return ComparePartitions(&a, &b) })
}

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
	return core.FoldHosts(view.List(nodes, func(n *core.Node) string { return n.Name }))
}

// Exclusive returns NODE, USER, TOPO or NO for a job or partition.
func Exclusive(wholeNodes, oneUser, ownBlocks bool) string {
	switch {
	case wholeNodes:
		return "NODE"
	case oneUser:
		return "USER"
	case ownBlocks:
		return "TOPO"
	}
	return "NO"
}

// JobDefaults returns the defaults per GPU as Slurm lists them, or "".
func JobDefaults(rules core.JobRules) string {
	var items []string
	if rules.CPUsPerGPU > 0 {
		items = append(items, fmt.Sprint("DefCpuPerGPU=", rules.CPUsPerGPU))
	}
	if rules.DefaultMemory.PerGPU > 0 {
		items = append(items, fmt.Sprint("DefMemPerGPU=", rules.DefaultMemory.PerGPU))
	}
	return strings.Join(items, ",")
}

// BillingWeights returns weights as TRESBillingWeights gives them, or "" if there are none.
func BillingWeights(b core.Billing) string {
	if b == (core.Billing{}) {
		return ""
	}
	weights := fmt.Sprintf("CPU=%g,Mem=%gG,GRES/gpu=%g", float64(b.CPU)/1000, float64(b.GiB)/1000, float64(b.GPU)/1000)
	if b.Shard > 0 {
		weights += fmt.Sprintf(",GRES/shard=%g", float64(b.Shard)/1000)
	}
	for _, item := range b.Gres.Items() {
		weights += fmt.Sprintf(",GRES/%s=%g", strings.TrimSuffix(item.Name+":"+item.Type, ":"), float64(item.Count)/1000)
	}
	return weights
}

// OverSubscribe returns a partition's value of that key.
func OverSubscribe(rules core.JobRules) string {
	switch shared := rules.Oversubscribe; {
	case rules.GivesWholeNodes():
		return "EXCLUSIVE"
	case shared.Force:
		return fmt.Sprint("FORCE:", shared.Jobs)
	case shared.Jobs > 1:
		return fmt.Sprint("YES:", shared.Jobs)
	}
	return "NO"
}

// Seconds returns a duration in whole seconds.
func Seconds(d core.Duration) uint64 { return uint64(time.Duration(d) / time.Second) }

// YesNo returns a flag as scontrol shows it.
func YesNo(set bool) string {
	if set {
		return "YES"
	}
	return "NO"
}

// RootOnly reports whether a partition allows no user but root.
func RootOnly(p *core.Partition) bool { return len(p.Allow.Users) == 1 && p.Allow.Users[0] == "root" }

// MaxCPUsPerNode returns a partition's limit, or UNLIMITED.
func MaxCPUsPerNode(p *core.Partition) string {
	if p.MaxCPUsPerNode == 0 {
		return "UNLIMITED"
	}
	return fmt.Sprint(p.MaxCPUsPerNode)
}

// OverTimeLimit returns the value of jobs.over_time_limit in minutes, UNLIMITED, or NONE if it is unset.
func OverTimeLimit(over *core.Duration) string {
	switch {
	case over == nil:
		return "NONE"
	case time.Duration(*over) == core.MaxTimeLimit:
		return "UNLIMITED"
	}
	return fmt.Sprint(Seconds(*over) / 60)
}
