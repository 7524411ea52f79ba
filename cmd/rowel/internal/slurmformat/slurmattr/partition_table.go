package slurmattr

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

const (
	unlimited = "UNLIMITED"
	null      = "(null)"
)

// notShown is the line of a key that only the JSON has.
const notShown = -1

// PartitionKeys has the keys of a partition, in the order of "scontrol show partition".
var PartitionKeys = [...]PartitionKey{
	{line: 0, Name: "PartitionName", Of: func(p Partition) any { return p.Name }},
	{line: 1, Name: "AllowGroups", Zero: "ALL", Member: "groups/allowed", Of: func(p Partition) any { return p.Allow.Groups }},
	{line: 1, Name: "DenyGroups", Of: func(p Partition) any { return p.Deny.Groups }},
	{
		line: 1, Name: "AllowAccounts", Zero: "ALL", Member: "accounts/allowed",
		Of: func(p Partition) any { return allowed(p.Allow.Accounts, p.Deny.Accounts) },
	},
	{line: 1, Name: "DenyAccounts", Member: "accounts/deny", Of: func(p Partition) any { return p.Deny.Accounts }},
	{
		line: 1, Name: "AllowQos", Zero: "ALL", Member: "qos/allowed",
		Of: func(p Partition) any { return allowed(p.Allow.QOS, p.Deny.QOS) },
	},
	{line: 1, Name: "DenyQos", Member: "qos/deny", Of: func(p Partition) any { return p.Deny.QOS }},
	{line: 1, Name: "AllowUsers", Of: func(p Partition) any { return p.Allow.Users }},
	{line: 1, Name: "DenyUsers", Of: func(p Partition) any { return p.Deny.Users }},
	{line: 2, Name: "AllocNodes", Zero: "ALL", Member: "nodes/allowed_allocation", Of: func(Partition) any { return "" }},
	{line: 2, Name: "Alternate", Member: "alternate", Of: func(p Partition) any { return &p.Alternate }},
	{line: 2, Name: "Default", Zero: "NO", Member: "DEFAULT", Of: func(p Partition) any { return p.Default }},
	{line: 2, Name: "QoS", Zero: "N/A", Member: "qos/assigned", Of: func(p Partition) any { return p.QOS }},
	{line: 3, Name: "DefaultTime", Zero: "NONE", Member: "defaults/time", Of: func(p Partition) any { return &p.TimeLimit }},
	{line: 3, Name: "DisableRootJobs", Zero: "NO", Of: func(p Partition) any { return slices.Contains(p.Deny.Users, "root") }},
	{line: 3, Name: "ExclusiveUser", Zero: "NO", Of: func(p Partition) any { return *p.rules.ExclusiveUser }},
	{line: 3, Name: "ExclusiveTopo", Zero: "NO", Of: func(p Partition) any { return *p.rules.ExclusiveTopology }},
	{
		line: 3, Name: "GraceTime", Zero: "0", Member: "grace_time",
		Of: func(p Partition) any { return uint32(slurmfmt.Seconds(*p.rules.GraceTime)) },
	},
	{line: 3, Name: "Hidden", Zero: "NO", Member: "HIDDEN", Of: func(p Partition) any { return &p.Hidden }},
	{line: 4, Name: "MaxNodes", Zero: unlimited, Member: "maximums/nodes", Of: func(p Partition) any { return &p.MaxNodes }},
	{line: 4, Name: "MaxTime", Zero: unlimited, Member: "maximums/time", Of: func(p Partition) any { return &p.MaxTime }},
	{line: 4, Name: "MinNodes", Zero: "0", Member: "minimums/nodes", Of: func(p Partition) any { return &p.MinNodes }},
	{line: 4, Name: "LLN", Zero: "NO", Member: "LLN", Of: func(Partition) any { return false }},
	{
		line: 4, Name: "MaxCPUsPerNode", Zero: unlimited, Member: "maximums/cpus_per_node",
		Of: func(p Partition) any { return &p.MaxCPUsPerNode },
	},
	{line: 5, Name: "Nodes", Zero: null, Member: "nodes/configured", Of: func(p Partition) any { return slurmfmt.NodeList(p.nodes) }},
	{line: 6, Name: "PriorityJobFactor", Zero: "0", Member: "priority/job_factor", Of: func(p Partition) any { return &p.Priority }},
	{line: 6, Name: "PriorityTier", Zero: "0", Member: "priority/tier", Of: func(p Partition) any { return &p.Tier }},
	{line: 6, Name: "RootOnly", Zero: "NO", Member: "ROOT_ONLY", Of: func(p Partition) any { return slurmfmt.RootOnly(p.Partition) }},
	{line: 6, Name: "ReqResv", Zero: "NO", Member: "REQ_RESV", Of: func(p Partition) any { return &p.RequiresReservation }},
	{line: 6, Name: "OverSubscribe", Zero: "NO", Of: func(p Partition) any { return slurmfmt.OverSubscribe(p.rules) }},
	{line: 7, Name: "OverTimeLimit", Zero: "NONE", Of: func(p Partition) any { return slurmfmt.OverTimeLimit(p.Jobs.OverTimeLimit) }},
	{line: 7, Name: "PreemptMode", Zero: "OFF", Of: func(p Partition) any { return strings.ToUpper(p.Preempt) }},
	{line: 8, Name: "State", Zero: "UP", Of: func(p Partition) any { return strings.ToUpper(p.State) }},
	{line: 8, Name: "TotalCPUs", Zero: "0", Of: func(p Partition) any { return p.total.CPUs }},
	{line: 8, Name: "TotalNodes", Zero: "0", Of: func(p Partition) any { return p.total.Nodes }},
	{line: 8, Name: "SelectTypeParameters", Zero: "NONE", Of: func(Partition) any { return "" }},
	{
		line: 9, Name: "JobDefaults", Zero: null, Member: "defaults/job",
		Of: func(p Partition) any { return slurmfmt.JobDefaults(p.rules) },
	},
	{line: 10, Name: "DefMemPerCPU", Of: func(p Partition) any { return p.rules.DefaultMemory.PerCPU }},
	{line: 10, Name: "DefMemPerNode", Zero: unlimited, Of: func(p Partition) any { return memoryPerNode(p.rules.DefaultMemory) }},
	{line: 10, Name: "MaxMemPerCPU", Of: func(p Partition) any { return p.rules.MaxMemory.PerCPU }},
	{line: 10, Name: "MaxMemPerNode", Zero: unlimited, Of: func(p Partition) any { return memoryPerNode(p.rules.MaxMemory) }},
	{line: 11, Name: "TRES", Zero: null, Of: func(p Partition) any { return p.total.Format(slurmfmt.Units{}) }},
	{line: 12, Name: "Topology", Member: "topology", Of: func(p Partition) any { return &p.Topology }},
	{
		line: notShown, Name: "TRESBillingWeights", Member: "tres/billing_weights",
		Of: func(p Partition) any { return slurmfmt.BillingWeights(p.Billing) },
	},
}

func allowed(allow, deny []string) any {
	if len(allow) == 0 && len(deny) > 0 {
		return nil
	}
	return allow
}

func memoryPerNode(m core.MemoryRule) any {
	if m.PerCPU > 0 {
		return nil
	}
	return m.PerNode
}
