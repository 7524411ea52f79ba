package scontrol

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Nodes returns the JSON form of the node with that name, or of all if it is empty.
func Nodes(ctx context.Context, from *client.Client, name string, now time.Time) ([]slurmfmt.Object, error) {
	v, err := fetchInventory(ctx, from, withoutAssociations, now)
	if err != nil {
		return nil, err
	}
	v.nodes = slices.DeleteFunc(v.nodes, func(n *core.Node) bool { return name != "" && n.Name != name })
	loads, err := from.NodeLoads(ctx)
	return view.List(v.describeNodes(loads), node.json), err
}

// Partitions is like Nodes.
func Partitions(ctx context.Context, from *client.Client, name string, now time.Time) ([]slurmfmt.Object, error) {
	v, err := fetchInventory(ctx, from, withoutAssociations, now)
	if err != nil {
		return nil, err
	}
	list := slices.DeleteFunc(slurmfmt.ListedPartitions(v.spec), func(p core.Partition) bool { return name != "" && p.Name != name })
	return view.List(list, v.partitionJSON), nil
}

// Reservations is like Nodes.
func Reservations(ctx context.Context, from *client.Client, name string, now time.Time) ([]slurmfmt.Object, error) {
	v, err := fetchInventory(ctx, from, withoutAssociations, now)
	if err != nil {
		return nil, err
	}
	list := slices.DeleteFunc(v.spec.Reservations, func(r core.Reservation) bool { return name != "" && r.Name != name })
	return view.List(list, func(r core.Reservation) slurmfmt.Object { return v.reservationJSON(r.At(now)) }), nil
}

// Licenses returns the JSON form of all licenses.
func Licenses(ctx context.Context, from *client.Client) ([]slurmfmt.Object, error) {
	licenses, err := fetchLicenses(ctx, from, nil)
	return view.List(licenses, licenseJSON), err
}

// DatabasePings is Pings with the members that slurmdbd's have.
func DatabasePings(ctx context.Context, from *client.Client) ([]slurmfmt.Object, error) {
	pings, err := Pings(ctx, from)
	for _, ping := range pings {
		delete(ping, "mode")
		delete(ping, "pinged")
	}
	return pings, err
}

// Pings reports the leader as the primary controller and the others as backups.
func Pings(ctx context.Context, from *client.Client) ([]slurmfmt.Object, error) {
	start := time.Now()
	members, _, err := from.Members(ctx, false)
	var pings []slurmfmt.Object
	for i, member := range members {
		mode, state, status := "primary", "UP", slurmerr.NoError
		if i > 0 {
			mode = "backup" + map[bool]string{true: strconv.Itoa(i)}[len(members) > 2]
		}
		if member.GetHealth() == "unreachable" {
			state, status = "DOWN", slurmerr.Unreachable
		}
		pings = append(pings, slurmfmt.Object{
			"hostname": member.GetName(), "mode": mode, "primary": i == 0, "pinged": state, "responding": state == "UP",
			"latency": time.Since(start).Microseconds(), "status": status.Name,
		})
	}
	return pings, err
}
