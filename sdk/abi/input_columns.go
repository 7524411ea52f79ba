package abi

// inputColumn is a column of an optional input.
type inputColumn struct {
	column
	input  string // empty: several inputs share it, or it needs none
	refers reference
}

// reference is the table that a column's values point into.
type reference uint8

const (
	toNothing reference = iota
	toString
	toList
	toUsage
	toJob
	toRunning
)

// inputColumns lists the columns of the optional inputs. Within one input, consecutive numbers form a table.
func (p *Picture) inputColumns(nodes, jobs, running int) []inputColumn {
	return []inputColumn{
		{u32Column(7, nodes, &p.Nodes.Labels), InputLabels, toList},
		{u32Column(8, nodes, &p.Nodes.Features), InputLabels, toList},
		{u32Column(9, nodes, &p.Nodes.Load), InputLoad, toNothing},
		{u8Column(14, jobs, &p.Jobs.Override), "", toNothing},
		{i64Column(12, jobs, &p.Jobs.AgesSince), InputAges, toNothing},
		{u32Column(columnJobPreference, jobs, &p.Jobs.Preference), "", toNothing},
		{u32Column(columnJobSplit, jobs, &p.Jobs.Split), InputShares, toNothing},
		{u32Column(19, jobs, &p.Jobs.Peers), InputPeers, toNothing},
		{u32Column(33, jobs, &p.Jobs.Account), InputJobs, toString},
		{u32Column(34, jobs, &p.Jobs.QOS), InputJobs, toString},
		{u32Column(35, jobs, &p.Jobs.Partition), InputJobs, toString},
		{u32Column(36, jobs, &p.Jobs.Name), InputJobs, toString},
		{u32Column(37, jobs, &p.Jobs.Comment), InputJobs, toString},
		{u32Column(38, jobs, &p.Jobs.Hints), InputJobs, toList},
		{u32Column(39, jobs, &p.Jobs.Licenses), InputJobs, toList},
		{u32Column(49, running, &p.Running.Account), InputRunning, toString},
		{u32Column(50, running, &p.Running.QOS), InputRunning, toString},
		{u32Column(51, running, &p.Running.Partition), InputRunning, toString},
		{u32Column(52, running, &p.Running.Name), InputRunning, toString},
		{u32Column(53, running, &p.Running.Comment), InputRunning, toString},
		{u32Column(54, running, &p.Running.Hints), InputRunning, toList},
		{u32Column(55, running, &p.Running.Licenses), InputRunning, toList},
		{u32Column(56, running, &p.Running.User), InputRunning, toString},
		{i64Column(57, running, &p.Running.Start), InputRunning, toNothing},
		{u32Column(58, running, &p.Running.Peers), InputPeers, toNothing},
		{u32Column(59, running, &p.Running.Cost), "", toNothing},
		{u32Column(columnPromiseTasks, -1, &p.Promises.Tasks), InputShares, toNothing},
		{u32Column(105, -1, &p.Promises.Gres), InputShares, toNothing},
		{u32Column(110, -1, &p.Pairs.End), "", toNothing},
		{u32Column(112, -1, &p.Pairs.Key), "", toString},
		{u32Column(113, -1, &p.Pairs.Value), "", toString},
		{u32Column(120, -1, &p.Usage.Account), InputUsage, toString},
		{u32Column(121, -1, &p.Usage.User), InputUsage, toString},
		{u32Column(122, -1, &p.Usage.Parent), InputUsage, toUsage},
		{u32Column(123, -1, &p.Usage.Shares), InputUsage, toNothing},
		{u64Column(124, -1, &p.Usage.Used), InputUsage, toNothing},
		{u32Column(130, -1, &p.Quotas.Scope), InputUsage, toString},
		{u32Column(131, -1, &p.Quotas.Name), InputUsage, toString},
		{u32Column(132, -1, &p.Quotas.User), InputUsage, toString},
		{u32Column(133, -1, &p.Quotas.Resource), InputUsage, toString},
		{u64Column(134, -1, &p.Quotas.Max), InputUsage, toNothing},
		{u64Column(135, -1, &p.Quotas.Used), InputUsage, toNothing},
		{u64Column(140, -1, &p.Finished.Job), InputFinished, toNothing},
		{u64Column(141, -1, &p.Finished.Sequence), InputFinished, toNothing},
		{u32Column(142, -1, &p.Finished.User), InputFinished, toString},
		{u32Column(143, -1, &p.Finished.Account), InputFinished, toString},
		{u32Column(144, -1, &p.Finished.Name), InputFinished, toString},
		{u32Column(145, -1, &p.Finished.State), InputFinished, toString},
		{i64Column(146, -1, &p.Finished.Submitted), InputFinished, toNothing},
		{i64Column(147, -1, &p.Finished.Start), InputFinished, toNothing},
		{i64Column(148, -1, &p.Finished.End), InputFinished, toNothing},
		{u32Column(149, -1, &p.Finished.RunTime), InputFinished, toNothing},
		{u32Column(150, -1, &p.Finished.Limit), InputFinished, toNothing},
		{u32Column(151, -1, &p.Finished.Nodes), InputFinished, toNothing},
		{u32Column(152, -1, &p.Finished.CPUs), InputFinished, toNothing},
		{u32Column(160, -1, &p.Splits.MinNodes), InputShares, toNothing},
		{u32Column(161, -1, &p.Splits.MaxNodes), InputShares, toNothing},
		{u32Column(162, -1, &p.Splits.Tasks), InputShares, toNothing},
		{u32Column(163, -1, &p.Splits.MaxTasks), InputShares, toNothing},
		{u32Column(164, -1, &p.Splits.Gres), InputShares, toNothing},
		{u32Column(165, -1, &p.Splits.MinCPUs), InputShares, toNothing},
		{u32Column(166, -1, &p.Splits.TaskCPUs), InputShares, toNothing},
		{u32Column(167, -1, &p.Splits.UnitCPUs), InputShares, toNothing},
		{u32Column(168, -1, &p.Splits.CoreUse), InputShares, toNothing},
		{u32Column(169, -1, &p.Splits.CoreCPUs), InputShares, toNothing},
		{u32Column(170, -1, &p.Splits.Memory), InputShares, toNothing},
		{u32Column(171, -1, &p.Splits.MemoryPerCPU), InputShares, toNothing},
		{u32Column(172, -1, &p.Splits.UnitMemory), InputShares, toNothing},
		{u32Column(columnSplitDemand, -1, &p.Splits.Demand), InputShares, toNothing},
		{u32Column(174, -1, &p.Splits.UnitDemand), InputShares, toNothing},
		{u32Column(180, -1, &p.Devices.Node), "", toNothing},
		{u32Column(181, -1, &p.Devices.Kind), "", toNothing},
		{u32Column(182, -1, &p.Devices.ShardKind), "", toNothing},
		{u32Column(183, -1, &p.Devices.Shards), "", toNothing},
		{u32Column(184, -1, &p.Devices.Free), "", toNothing},
		{u32Column(186, -1, &p.DeviceUses.Running), "", toNothing},
		{u32Column(187, -1, &p.DeviceUses.Device), "", toNothing},
		{u32Column(188, -1, &p.DeviceUses.Shards), "", toNothing},
		{u32Column(190, -1, &p.Reclaims.Job), "", toJob},
		{u32Column(192, -1, &p.Reclaims.Holder), "", toRunning},
		{u32Column(194, -1, &p.Components.Job), InputComponents, toJob},
		{u32Column(195, -1, &p.Components.Leader), InputComponents, toJob},
		{u32Column(196, -1, &p.Alternatives.Job), InputAlternatives, toJob},
		{u32Column(197, -1, &p.Alternatives.Default), InputAlternatives, toJob},
		{u32Column(200, -1, &p.Preferences.Rank), "", toNothing},
	}
}

// hasInputs reports whether p has any optional input. Pictures without one skip the work on their columns.
func (p *Picture) hasInputs() bool {
	return len(p.Nodes.Labels)+len(p.Nodes.Load)+len(p.Jobs.Account)+len(p.Running.Account)+len(p.Pairs.End)+
		len(p.Jobs.Peers)+len(p.Running.Peers)+p.Usage.Len()+p.Quotas.Len()+p.Finished.Len()+
		len(p.Jobs.Split)+p.Splits.Len()+len(p.Promises.Tasks)+p.Devices.Len()+len(p.Reclaims.Job)+
		p.Components.Len()+p.Alternatives.Len()+len(p.Jobs.Override)+len(p.Jobs.Preference)+len(p.Jobs.AgesSince)+
		len(p.Running.Cost) > 0
}

func appendInputs(columns []column, inputs []inputColumn) []column {
	for i := range inputs {
		columns = append(columns, inputs[i].optional())
	}
	return columns
}

// checkInputs verifies that the columns of each table are equally long, and that their references are in range.
func (p *Picture) checkInputs(columns []inputColumn) error {
	sizes := [...]int{
		toString: len(p.StringEnds), toList: max(len(p.Pairs.End), 1), toUsage: p.Usage.Len(),
		toJob: p.Jobs.Len(), toRunning: p.Running.Len(),
	}
	for i := range columns {
		c, before := &columns[i], &columns[max(i-1, 0)]
		if before.id+1 == c.id && before.input == c.input && before.len() != c.len() {
			return malformed("scheduling input: column # has # elements, expected #", int(c.id), c.len(), before.len())
		}
		if c.refers == toNothing {
			continue
		}
		values := *(*[]uint32)(c.at)
		if at := beyond(values, sizes[c.refers]); at >= 0 {
			return malformed("scheduling input: column # refers to row # of #", int(c.id), int(values[at]), sizes[c.refers])
		}
	}
	if at := unbounded(p.Pairs.End, len(p.Pairs.Key)); at >= 0 {
		return malformed("scheduling input: pair list # is out of bounds", at)
	}
	return p.checkDevices()
}
