package scontrol

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmattr"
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
	return slurmattr.PartitionOf(v.spec, &p, v.partition(p.Name)).JSON()
}

// partitionRecord has no empty value: Open OnDemand fails on one.
func (v *inventory) partitionRecord(p core.Partition) record {
	return slurmattr.PartitionOf(v.spec, &p, v.partition(p.Name)).Lines()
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

// shownReservation is a reservation with the values that Slurm derives.
type shownReservation struct {
	list, tres, users, accounts, partition string
	flags                                  []string
	nodes, cores                           uint32
}

func (v *inventory) describeReservation(r core.Reservation) shownReservation {
	nodes := v.reserved(r)
	total, cores := v.totalOf(r)
	shown := shownReservation{
		list: r.Nodes, flags: slurmattr.FlagsOfReservation(&r), nodes: uint32(len(nodes)), cores: cores,
		users: join(slurmfmt.AccessList(r.Users, r.DenyUsers)), accounts: join(slurmfmt.AccessList(r.Accounts, r.DenyAccounts)),
	}
	shown.partition = r.Partition
	if r.Replace != "" {
		shown.partition = cmp.Or(r.Partition, v.rules.Default().Name)
	} else if r.Nodes != "" {
		shown.flags = append(shown.flags, "SPEC_NODES")
	}
	if r.Nodes == core.AllNodes {
		shown.list, shown.flags = slurmfmt.NodeList(nodes), append(shown.flags, "ALL_NODES")
	}
	var tres []string
	if total.CPUs > 0 {
		tres = append(tres, fmt.Sprint("cpu=", total.CPUs))
	}
	for _, kind := range []struct {
		prefix string
		list   core.Gres
	}{{"gres/", total.Gres}, {"license/", r.Licenses}} {
		for _, item := range kind.list.Items() {
			tres = append(tres, fmt.Sprint(kind.prefix, strings.TrimSuffix(item.Name+":"+item.Type, ":"), "=", item.Count))
		}
	}
	shown.tres = join(tres)
	return shown
}

func (v *inventory) reservationRecord(r core.Reservation) record {
	shown := v.describeReservation(r)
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
			"Nodes", orNull(shown.list), "NodeCnt", shown.nodes, "CoreCnt", shown.cores, "Features", orNull(r.Select),
			"PartitionName", orNull(shown.partition), "Flags", join(shown.flags),
		},
		{"TRES", orNull(shown.tres)},
		{
			"Users", orNull(shown.users), "Groups", orNull(join(r.Groups)), "Accounts", orNull(shown.accounts),
			"Licenses", orNull(string(r.Licenses)),
			"State", state, "BurstBuffer", null,
		},
		{"MaxStartDelay", null},
	}
}

func (v *inventory) reservationJSON(r core.Reservation) slurmfmt.Object {
	shown := v.describeReservation(r)
	return slurmfmt.Object{
		"name": r.Name, "start_time": slurmfmt.Timestamp(r.Start), "end_time": slurmfmt.Timestamp(r.End), "flags": shown.flags,
		"node_list": shown.list, "node_count": shown.nodes, "core_count": shown.cores, "tres": shown.tres,
		"users": shown.users, "accounts": shown.accounts, "groups": join(r.Groups), "partition": shown.partition,
		"features": r.Select, "licenses": string(r.Licenses),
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

// license is a license with the amount that the active reservations hold.
type license struct {
	client.LimitUsage
	reserved uint32
}

// fetchLicenses returns the named licenses, or all.
func fetchLicenses(ctx context.Context, from *client.Client, names []string) (licenses []license, _ error) {
	limits, err := from.Limits(ctx, false)
	spec, _, specErr := from.Spec(ctx)
	var reserved core.Gres
	for _, r := range spec.Reservations {
		if (&inventory{now: time.Now()}).active(r) {
			reserved = reserved.Plus(r.Licenses)
		}
	}
	for _, l := range limits {
		if l.Scope == cluster.OfLicense && (len(names) == 0 || slices.Contains(names, l.Name)) {
			licenses = append(licenses, license{l, reserved.Count(l.Name)})
		}
	}
	return licenses, cmp.Or(err, specErr)
}

func freeLicenses(l license) uint64 { return l.Most - min(l.Used, l.Most) }

func licenseRecord(l license) record {
	return record{{"LicenseName", l.Name}, {"Total", l.Most, "Used", l.Used, "Free", freeLicenses(l), "Reserved", l.reserved, "Remote", "no"}}
}

func licenseJSON(l license) slurmfmt.Object {
	return slurmfmt.Object{
		"LicenseName": l.Name, "Total": l.Most, "Used": l.Used, "Free": freeLicenses(l), "Reserved": l.reserved,
	}
}
