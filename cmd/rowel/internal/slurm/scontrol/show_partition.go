package scontrol

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

func showPartitions(s *session, args []string) error {
	return s.withInventory(func(from *client.Client, v *inventory) (err error) {
		shown, names := slurmfmt.ListedPartitions(v.spec), command.SplitList(identifiers(args))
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

func (v *inventory) describeReservation(r core.Reservation) (record, slurmfmt.Object) {
	nodes := v.reserved(r)
	total, cores := v.totalOf(r)
	shown := slurmattr.Reservation{
		Reservation: r, Flags: slurmattr.FlagsOfReservation(&r), Total: total, NodeCount: len(nodes), Cores: int(cores), State: "INACTIVE",
	}
	if v.active(r) {
		shown.State = "ACTIVE"
	}
	if r.Replace != "" {
		shown.Partition = cmp.Or(r.Partition, v.rules.Default().Name)
	} else if r.Nodes != "" {
		shown.Flags = append(shown.Flags, "SPEC_NODES")
	}
	if r.Nodes == core.AllNodes {
		shown.Nodes, shown.Flags = slurmfmt.NodeList(nodes), append(shown.Flags, "ALL_NODES")
	}
	return shown.Render(v.now)
}

func (v *inventory) reservationRecord(r core.Reservation) record {
	lines, _ := v.describeReservation(r)
	return lines
}

func (v *inventory) reservationJSON(r core.Reservation) slurmfmt.Object {
	_, object := v.describeReservation(r)
	return object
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
