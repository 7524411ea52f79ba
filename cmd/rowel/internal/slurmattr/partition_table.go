package slurmattr

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

const (
	unlimited = "UNLIMITED"
	null      = "(null)"
)

// PartitionKeys has the keys of a partition, in the order of "scontrol show partition".
var PartitionKeys = [...]PartitionKey{
	{0, "PartitionName", "", "", func(p Partition) any { return p.Name }},
	{1, "AllowGroups", "ALL", "groups/allowed", func(p Partition) any { return p.Allow.Groups }},
	{1, "DenyGroups", "", "", func(p Partition) any { return p.Deny.Groups }},
	{1, "AllowAccounts", "ALL", "accounts/allowed", func(p Partition) any { return allowed(p.Allow.Accounts, p.Deny.Accounts) }},
	{1, "DenyAccounts", "", "accounts/deny", func(p Partition) any { return p.Deny.Accounts }},
	{1, "AllowQos", "ALL", "qos/allowed", func(p Partition) any { return allowed(p.Allow.QOS, p.Deny.QOS) }},
	{1, "DenyQos", "", "qos/deny", func(p Partition) any { return p.Deny.QOS }},
	{1, "AllowUsers", "", "", func(p Partition) any { return p.Allow.Users }},
	{1, "DenyUsers", "", "", func(p Partition) any { return p.Deny.Users }},
	{2, "AllocNodes", "ALL", "nodes/allowed_allocation", func(Partition) any { return "" }},
	{2, "Alternate", "", "alternate", func(p Partition) any { return &p.Alternate }},
	{2, "Default", "NO", "DEFAULT", func(p Partition) any { return p.Default }},
	{2, "QoS", "N/A", "qos/assigned", func(p Partition) any { return p.QOS }},
	{3, "DefaultTime", "NONE", "defaults/time", func(p Partition) any { return &p.TimeLimit }},
	{3, "DisableRootJobs", "NO", "", func(p Partition) any { return slices.Contains(p.Deny.Users, "root") }},
	{3, "ExclusiveUser", "NO", "", func(p Partition) any { return *p.rules.ExclusiveUser }},
	{3, "ExclusiveTopo", "NO", "", func(p Partition) any { return *p.rules.ExclusiveTopology }},
	{3, "GraceTime", "0", "grace_time", func(p Partition) any { return uint32(slurmfmt.Seconds(*p.rules.GraceTime)) }},
	{3, "Hidden", "NO", "HIDDEN", func(p Partition) any { return &p.Hidden }},
	{4, "MaxNodes", unlimited, "maximums/nodes", func(p Partition) any { return &p.MaxNodes }},
	{4, "MaxTime", unlimited, "maximums/time", func(p Partition) any { return &p.MaxTime }},
	{4, "MinNodes", "0", "minimums/nodes", func(p Partition) any { return &p.MinNodes }},
	{4, "LLN", "NO", "LLN", func(Partition) any { return false }},
	{4, "MaxCPUsPerNode", unlimited, "maximums/cpus_per_node", func(p Partition) any { return &p.MaxCPUsPerNode }},
	{5, "Nodes", null, "nodes/configured", func(p Partition) any { return slurmfmt.NodeList(p.nodes) }},
	{6, "PriorityJobFactor", "0", "priority/job_factor", func(p Partition) any { return &p.Priority }},
	{6, "PriorityTier", "0", "priority/tier", func(p Partition) any { return &p.Tier }},
	{6, "RootOnly", "NO", "ROOT_ONLY", func(p Partition) any { return slurmfmt.RootOnly(p.Partition) }},
	{6, "ReqResv", "NO", "REQ_RESV", func(p Partition) any { return &p.RequiresReservation }},
	{6, "OverSubscribe", "NO", "", func(p Partition) any { return slurmfmt.OverSubscribe(p.rules) }},
	{7, "OverTimeLimit", "NONE", "", func(p Partition) any { return slurmfmt.OverTimeLimit(p.Jobs.OverTimeLimit) }},
	{7, "PreemptMode", "OFF", "", func(p Partition) any { return strings.ToUpper(p.Preempt) }},
	{8, "State", "UP", "", func(p Partition) any { return strings.ToUpper(p.State) }},
	{8, "TotalCPUs", "0", "", func(p Partition) any { return p.total.CPUs }},
	{8, "TotalNodes", "0", "", func(p Partition) any { return p.total.Nodes }},
	{8, "SelectTypeParameters", "NONE", "", func(Partition) any { return "" }},
	{9, "JobDefaults", null, "defaults/job", func(p Partition) any { return slurmfmt.JobDefaults(p.rules) }},
	{10, "DefMemPerCPU", "", "", func(p Partition) any { return p.rules.DefaultMemory.PerCPU }},
	{10, "DefMemPerNode", unlimited, "", func(p Partition) any { return memoryPerNode(p.rules.DefaultMemory) }},
	{10, "MaxMemPerCPU", "", "", func(p Partition) any { return p.rules.MaxMemory.PerCPU }},
	{10, "MaxMemPerNode", unlimited, "", func(p Partition) any { return memoryPerNode(p.rules.MaxMemory) }},
	{11, "TRES", null, "", func(p Partition) any { return p.total.Format(slurmfmt.Units{}) }},
	{12, "Topology", "", "topology", func(p Partition) any { return &p.Topology }},
	{-1, "TRESBillingWeights", "", "tres/billing_weights", func(p Partition) any { return slurmfmt.BillingWeights(p.Billing) }},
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
