package scontrol

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

func showPartitions(s *session, args []string) error {
	return s.withInventory(func(from *client.Client, v *inventory) (err error) {
		shown, names := v.spec.Partitions, command.SplitList(identifiers(args))
		if len(names) == 0 && !slurmcli.ShowsHidden(s.Context, "SCONTROL_ALL") {
			if shown, err = slurmcli.VisiblePartitions(s.Context, from, shown); err != nil {
				return err
			}
		}
		nameOf := func(p core.Partition) string { return p.Name }
		return showNamed(s, "Partition", shown, nameOf, names,
			func(list []core.Partition) error {
				return writeList(s, v.cluster, "partitions", list, v.partitionRecord, v.partitionJSON)
			})
	})
}

func (v *inventory) partitionJSON(p core.Partition) slurmfmt.Object {
	return slurmfmt.PartitionJSON(v.spec, &p, v.partition(p.Name))
}

// partitionRecord has no empty value: Open OnDemand fails on one.
func (v *inventory) partitionRecord(p core.Partition) record {
	nodes := v.partition(p.Name)
	total := slurmfmt.NodesTRES(nodes)
	rules := v.spec.JobRulesOf(&p)
	defaultTime, isDefault := "NONE", "NO"
	if p.TimeLimit > 0 {
		defaultTime = notation.Duration(time.Duration(p.TimeLimit))
	}
	if p.Default {
		isDefault = "YES"
	}
	allowed := func(allow, deny []string) any {
		return when(len(allow) > 0 || len(deny) == 0, cmp.Or(join(allow), "ALL"))
	}
	return record{
		{"PartitionName", p.Name},
		{
			"AllowGroups", cmp.Or(join(p.Allow.Groups), "ALL"), "DenyGroups", ifSet(join(p.Deny.Groups)),
			"AllowAccounts", allowed(p.Allow.Accounts, p.Deny.Accounts), "DenyAccounts", ifSet(join(p.Deny.Accounts)),
			"AllowQos", allowed(p.Allow.QOS, p.Deny.QOS), "DenyQos", ifSet(join(p.Deny.QOS)),
			"AllowUsers", ifSet(join(p.Allow.Users)), "DenyUsers", ifSet(join(p.Deny.Users)),
		},
		{"AllocNodes", "ALL", "Default", isDefault, "QoS", cmp.Or(p.QOS, notAvailable)},
		{
			"DefaultTime", defaultTime, "DisableRootJobs", slurmfmt.YesNo(slices.Contains(p.Deny.Users, "root")),
			"ExclusiveUser", slurmfmt.YesNo(*rules.ExclusiveUser), "GraceTime", slurmfmt.Seconds(*rules.GraceTime),
			"Hidden", slurmfmt.YesNo(p.Hidden),
		},
		{
			"MaxNodes", cmp.Or[any](ifSet(p.MaxNodes), unlimited), "MaxTime", notation.TimeLimit(time.Duration(p.MaxTime)),
			"MinNodes", p.MinNodes, "LLN", "NO", "MaxCPUsPerNode", slurmfmt.MaxCPUsPerNode(&p),
		},
		{"Nodes", orNull(slurmfmt.NodeList(nodes))},
		{
			"PriorityJobFactor", p.Priority, "PriorityTier", p.Tier, "RootOnly", slurmfmt.YesNo(slurmfmt.RootOnly(&p)),
			"ReqResv", slurmfmt.YesNo(p.RequiresReservation), "OverSubscribe", slurmfmt.OverSubscribe(rules),
		},
		{"OverTimeLimit", slurmfmt.OverTimeLimit(p.Jobs.OverTimeLimit), "PreemptMode", strings.ToUpper(cmp.Or(p.Preempt, core.PreemptOff))},
		{
			"State", strings.ToUpper(cmp.Or(p.State, core.PartitionUp)), "TotalCPUs", total.CPUs, "TotalNodes", total.Nodes,
			"SelectTypeParameters", "NONE",
		},
		{"JobDefaults", orNull(slurmfmt.JobDefaults(rules))},
		slices.Concat(memorySetting("Def", rules.DefaultMemory), memorySetting("Max", rules.MaxMemory)),
		{"TRES", orNull(total.Format(slurmfmt.Units{}))},
	}
}

// memorySetting returns the key and value of a default or maximum: per CPU, or else per node.
func memorySetting(prefix string, m core.MemoryRule) []any {
	if m.PerCPU > 0 {
		return []any{prefix + "MemPerCPU", m.PerCPU}
	}
	return []any{prefix + "MemPerNode", cmp.Or[any](ifSet(m.PerNode), unlimited)}
}

func showReservations(s *session, args []string) error {
	return s.withInventory(func(_ *client.Client, v *inventory) error {
		nameOf := func(r core.Reservation) string { return r.Name }
		return showNamed(s, "Reservation", v.spec.Reservations, nameOf, command.SplitList(identifiers(args)),
			func(list []core.Reservation) error {
				for i := range list {
					list[i] = list[i].At(v.now)
				}
				return writeList(s, v.cluster, "reservations", list, v.reservationRecord, v.reservationJSON)
			})
	})
}

// reservationNodes returns the reservation's host list, its flags and the capacity of its nodes.
func (v *inventory) reservationNodes(r core.Reservation) (list string, flags []string, total slurmfmt.TRES) {
	nodes := v.reserved(r)
	list, flags = r.Nodes, []string{"SPEC_NODES"}
	if r.Nodes == core.AllNodes {
		list, flags = slurmfmt.NodeList(nodes), append(flags, "ALL_NODES")
	}
	for flag, period := range repeatFlags {
		if r.Repeat == period {
			flags = slices.Insert(flags, 0, flag)
		}
	}
	if r.IgnoreJobs {
		flags = slices.Insert(flags, 0, "IGNORE_JOBS")
	}
	if r.Maintenance {
		flags = slices.Insert(flags, 0, "MAINT")
	}
	return list, flags, slurmfmt.NodesTRES(nodes)
}

func (v *inventory) reservationRecord(r core.Reservation) record {
	list, flags, total := v.reservationNodes(r)
	state := "INACTIVE"
	if v.active(r) {
		state = "ACTIVE"
	}
	return record{
		{
			"ReservationName", r.Name, "StartTime", slurmfmt.Time(r.Start, v.now), "EndTime", slurmfmt.Time(r.End, v.now),
			"Duration", notation.Duration(r.End.Sub(r.Start)),
		},
		{
			"Nodes", orNull(list), "NodeCnt", total.Nodes, "CoreCnt", total.CPUs, "Features", null, "PartitionName", null,
			"Flags", join(flags),
		},
		{"TRES", fmt.Sprintf("cpu=%d", total.CPUs)},
		{
			"Users", orNull(join(r.Users)), "Groups", null, "Accounts", orNull(join(r.Accounts)), "Licenses", null,
			"State", state, "BurstBuffer", null,
		},
		{"MaxStartDelay", null},
	}
}

func (v *inventory) reservationJSON(r core.Reservation) slurmfmt.Object {
	list, flags, total := v.reservationNodes(r)
	return slurmfmt.Object{
		"name": r.Name, "start_time": slurmfmt.Timestamp(r.Start), "end_time": slurmfmt.Timestamp(r.End), "flags": flags,
		"node_list": list, "node_count": total.Nodes, "core_count": total.CPUs, "tres": fmt.Sprintf("cpu=%d", total.CPUs),
		"users": join(r.Users), "accounts": join(r.Accounts), "groups": "", "partition": "", "features": "", "licenses": "",
		"burst_buffer": "", "core_specializations": []string{}, "max_start_delay": 0, "watts": slurmfmt.Unset(),
		"purge_completed": slurmfmt.Object{"time": slurmfmt.Unset()},
	}
}

func showLicenses(s *session, args []string) error {
	return s.connect(func(from *client.Client, name string) error {
		licenses, err := fetchLicenses(s.ctx(), from, command.SplitList(identifiers(args)))
		if err != nil {
			return err
		}
		return writeList(s, name, "licenses", licenses, licenseRecord, licenseJSON)
	})
}

// fetchLicenses returns the named licenses, or all.
func fetchLicenses(ctx context.Context, from *client.Client, names []string) ([]client.LimitUsage, error) {
	limits, err := from.Limits(ctx, false)
	return slices.DeleteFunc(limits, func(l client.LimitUsage) bool {
		return l.Scope != cluster.OfLicense || len(names) > 0 && !slices.Contains(names, l.Name)
	}), err
}

func freeLicenses(l client.LimitUsage) uint64 { return l.Most - min(l.Used, l.Most) }

func licenseRecord(l client.LimitUsage) record {
	return record{{"LicenseName", l.Name}, {"Total", l.Most, "Used", l.Used, "Free", freeLicenses(l), "Reserved", 0, "Remote", "no"}}
}

func licenseJSON(l client.LimitUsage) slurmfmt.Object {
	return slurmfmt.Object{
		"LicenseName": l.Name, "Total": l.Most, "Used": l.Used, "Free": freeLicenses(l), "Reserved": 0, "Remote": false,
		"LastConsumed": 0, "LastDeficit": 0, "LastUpdate": 0, // of remote licenses
	}
}
