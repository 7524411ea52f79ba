package assess

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// list returns the rows of one of sacctmgr's lists for the period until now. Only the last column may have a |.
func (r *Reader) list(ctx context.Context, entity string, columns ...string) (rows [][]string, _ error) {
	const layout = "2006-01-02T15:04:05"
	out, err := r.Run.Slurm.Output(ctx, "sacctmgr", "-nP", "show", entity, "cluster="+r.Cluster,
		"start="+r.Since.UTC().Format(layout), "end="+time.Now().UTC().Format(layout), "format="+strings.Join(columns, ","))
	for line := range strings.Lines(out) {
		if cells := strings.SplitN(strings.TrimSpace(line), "|", len(columns)); len(cells) == len(columns) {
			rows = append(rows, cells)
		}
	}
	return rows, err
}

func (r *Reader) readOutages(ctx context.Context) {
	rows, err := r.list(ctx, "event", "NodeName", "TimeStart", "TimeEnd", "State")
	if r.failed("events", err) {
		return
	}
	for _, row := range rows {
		state := strings.TrimRight(row[3], "*~#!%$@^-")
		if row[0] != "" && slices.Contains([]string{"DOWN", "DRAIN", "DRNG", "FAIL", "FAILG", "INVAL"}, state) {
			r.Outages = append(r.Outages, sitedir.Outage{
				Node: row[0], Start: slurmlive.ParseTime(row[1]), End: slurmlive.ParseTime(row[2]), Down: state == "DOWN",
			})
		}
	}
}

// readReservations adds the periods of reservations that the specification does not have.
func (r *Reader) readReservations(ctx context.Context, converted *slurmimport.Result) {
	rows, err := r.list(ctx, "reservation", "TimeStart", "TimeEnd", "NodeNames", "Flags", "TRES", "Name")
	if r.failed("reservations", err) {
		return
	}
	nodeCPUs := map[string]uint64{}
	if site, err := sitedir.Imported(converted.Spec, converted.Files); err == nil { // the replay reports the error
		for i, node := range site.Identities {
			nodeCPUs[node.Name] = uint64(site.Nodes[i].Capacity.CPUs)
		}
	}
	for _, row := range rows {
		name, held := row[5], slurmattr.ParseTRES(row[4])
		past := core.Reservation{
			Name: simulation.PastReservation(name, len(r.Reservations)+1), Start: slurmlive.ParseTime(row[0]), End: slurmlive.ParseTime(row[1]),
			Nodes: row[2], Licenses: held.Licenses, ShortenJobs: true,
			Maintenance: strings.Contains(row[3], "MAINT"), Flex: strings.Contains(row[3], "FLEX"), Magnetic: strings.Contains(row[3], "MAGNETIC"),
		}
		for _, present := range converted.Spec.Reservations {
			if present.Name == name && present.Start.Before(past.End) {
				past.End = present.Start
			}
		}
		if move.ForHandover(name) || !past.End.After(past.Start) {
			continue
		}
		past.Parts = partsOf(past.Nodes, held.CPUs, nodeCPUs)
		r.Reservations = append(r.Reservations, past)
	}
}

// partsOf spreads the CPUs of a reservation evenly over its nodes, unless it holds them whole.
func partsOf(nodes string, cpus uint64, nodeCPUs map[string]uint64) []core.ReservedPart {
	names, _ := core.ExpandHosts(nodes) // the replay leaves out an invalid reservation
	whole := uint64(0)
	for _, name := range names {
		whole += nodeCPUs[name]
	}
	if cpus == 0 || cpus >= whole {
		return nil
	}
	return []core.ReservedPart{{Nodes: nodes, CPUs: uint32((cpus + uint64(len(names)) - 1) / uint64(len(names)))}}
}
