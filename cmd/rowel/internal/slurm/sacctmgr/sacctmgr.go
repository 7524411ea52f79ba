// Package sacctmgr implements Slurm's sacctmgr on the cluster's specification.
package sacctmgr

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// Command returns the command "rowel sacctmgr".
func Command(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "sacctmgr",
		Category:  command.CategorySlurm,
		Usage:     "list and change accounts, users, associations and QOS, as Slurm does",
		ArgsUsage: "[show|add|modify|delete ENTITY ... | dump|load ...]",
		Description: command.Manual(`Runs one command of Slurm's sacctmgr on the cluster's specification or, without arguments, one
for each line of standard input. "show" lists one of: account, user, association, qos, cluster, tres, event, config.
docs/administration.md lists the settings, and who can change them.`,
			`rowel sacctmgr show association tree format=account,user,share,grptres
			rowel sacctmgr -nP show user alice withassoc format=account,qos
			rowel sacctmgr -i add account biology Fairshare=10 GrpTRES=cpu=64`,
			command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat(slurmcli.ReportFlags(), []cli.Flag{
			&cli.BoolFlag{Name: "noheader", Aliases: []string{"n"}, Usage: "print no header"},
			&cli.BoolFlag{Name: "associations", Aliases: []string{"s"}, Usage: "the same as withassoc"},
			&cli.BoolFlag{Name: "immediate", Aliases: []string{"i"}, Usage: "commit changes without asking"},
			&cli.BoolFlag{Name: "readonly", Aliases: []string{"r"}, Usage: "refuse all changes"},
			&cli.BoolFlag{Name: "quiet", Aliases: []string{"Q"}, Usage: "omit the summary of a change"},
			slurmcli.VerboseFlag(),
		}, slurmcli.DocumentFlags())...),
		Action: func(c *cli.Context) error {
			s := &session{c, now, slurmcli.Input(c)}
			if c.NArg() == 0 {
				return slurmcli.Interact(c, s.input, "associations quiet readonly verbose", s.run)
			}
			return s.run(c.Args().Slice())
		},
	}
}

func show(c *cli.Context, args []string, now time.Time) error {
	if len(args) > 0 && len(args[0]) > 1 && slurmcli.Abbreviates(args[0], "configuration") {
		return remote.Do(c, func(from *client.Client) error { return showConfig(c, from, now) })
	}
	if len(args) > 0 && names(args[0], "events") {
		return showEvents(c, args[1:], now)
	}
	r, err := parseRequest(args, c.Bool("associations"))
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	layout, err := slurmcli.ParseReport(c, fields(r.has("tree")), r.format())
	if err != nil {
		return err
	}
	slurmcli.ReportFields(c, layout)
	return remote.Do(c, func(from *client.Client) error {
		d, err := fetch(c.Context, from, r)
		if err != nil {
			return err
		}
		rows := r.rows(d)
		if slurmcli.WantsDocument(c) {
			return slurmcli.WriteDocument(c, d.cluster, ResponseType(r.entity.key),
				object{r.entity.key: rowsJSON(r.entity, rows)})
		}
		return jobflag.WriteRecords(c, layout, rows)
	})
}

// fetch reads the specification, and what else the requested entity shows.
func fetch(ctx context.Context, from *client.Client, r *request) (*database, error) {
	if err := r.resolveUsers(ctx, from); err != nil {
		return nil, err
	}
	spec, _, err := from.PartOfSpec(ctx, r.filter())
	if err != nil {
		return nil, err
	}
	d := newDatabase(spec, r.namedUsers(), !r.has("woplimits"))
	if r.entity.name != "clusters" && r.entity.name != "tres" {
		return d, nil
	}
	if d.nodes, err = from.Nodes(ctx, false); err != nil {
		return nil, err
	}
	status, err := from.Status(ctx)
	d.host, d.port = LeaderAddress(status)
	return d, err
}

// LeaderAddress returns the leader's API address. The port is "0" if it is unknown.
func LeaderAddress(status *wire.StatusResponse) (host, port string) {
	for _, m := range status.GetMembers() {
		if m.GetName() == status.GetLeader() {
			host, port, _ = net.SplitHostPort(m.GetApiAddress())
		}
	}
	return host, cmp.Or(port, "0")
}

func showConfig(c *cli.Context, from *client.Client, now time.Time) error {
	spec, _, err := from.PartOfSpec(c.Context, withoutUsers)
	if err != nil {
		return err
	}
	status, err := from.Status(c.Context)
	if err != nil {
		return err
	}
	host, port := LeaderAddress(status)
	private := "none"
	if spec.Rights.OthersJobs != "" {
		private = "jobs"
	}
	var b strings.Builder
	write := func(pairs ...string) {
		for pair := range slices.Chunk(pairs, 2) {
			fmt.Fprintf(&b, "%-22s = %s\n", pair[0], cmp.Or(pair[1], "(null)"))
		}
	}
	fmt.Fprintf(&b, "Configuration data as of %s\n", slurmfmt.Time(now, now))
	write("AccountingStorageHost", host, "AccountingStoragePort", port,
		"AccountingStorageType", "accounting_storage/slurmdbd",
		"PrivateData", private, "SLURM_VERSION", slurmfmt.Version, "TrackWCKey", "No")
	b.WriteString("\nSlurmDBD configuration:\n")
	write("BOOT_TIME", slurmfmt.Time(status.GetStartedAt().AsTime(), now), "DbdHost", host, "DbdPort", port,
		"DefaultQOS", "", "MaxQueryTimeRange", "UNLIMITED", "PrivateData", private,
		"SLURMDBD_VERSION", slurmfmt.Version, "TrackWCKey", "No")
	_, err = io.WriteString(c.App.Writer, b.String())
	return err
}
