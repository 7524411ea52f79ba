// Package sacctmgr implements the read-only part of Slurm's sacctmgr on the cluster's specification.
package sacctmgr

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// changingVerbs are the commands of sacctmgr that change Slurm's database.
const changingVerbs = "add archive clear create delete load modify reconfigure remove rollup shutdown update"

// Command returns the command "rowel sacctmgr".
func Command(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "sacctmgr",
		Category:  command.CategorySlurm,
		Usage:     "list accounts, users, associations and QOS, as Slurm does",
		ArgsUsage: "show ENTITY [where] [NAME | FIELD=VALUES | withassoc | format=LIST]...",
		Description: command.Manual(`Lists one of: account, user, association, qos, cluster, tres, config.
The records come from the specification; change it with "rowel apply". "list" is the same as "show".`,
			`rowel sacctmgr show association tree format=account,user,share,grptres
			rowel sacctmgr -nP show user alice withassoc format=account,qos`,
			command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat(slurmcli.ReportFlags(), []cli.Flag{
			&cli.BoolFlag{Name: "noheader", Aliases: []string{"n"}, Usage: "print no header"},
			&cli.BoolFlag{Name: "associations", Aliases: []string{"s"}, Usage: "the same as withassoc"},
			&cli.BoolFlag{Name: "immediate", Aliases: []string{"i"}, Usage: "never prompt (always the case)"},
			&cli.BoolFlag{Name: "readonly", Aliases: []string{"r"}, Usage: "change nothing (always the case)"},
			&cli.BoolFlag{Name: "quiet", Aliases: []string{"Q"}, Usage: "print only records and errors (the default)"},
			slurmcli.VerboseFlag(),
		}, slurmcli.DocumentFlags())...),
		Action: func(c *cli.Context) error { return run(c, c.Args().Slice(), now()) },
	}
}

func run(c *cli.Context, args []string, now time.Time) error {
	if len(args) == 0 {
		return command.UsageErrorf("%s: interactive mode is not supported: give a command, such as \"show user\"",
			command.Name(c))
	}
	is := func(verbs string) bool {
		return slices.ContainsFunc(strings.Fields(verbs), func(verb string) bool {
			return slurmcli.Abbreviates(args[0], verb)
		})
	}
	switch {
	case is("show list"):
		return show(c, args[1:], now)
	case is("version"):
		_, err := fmt.Fprintln(c.App.Writer, "slurm", slurmfmt.Version)
		return err
	case is(changingVerbs):
		return command.UsageErrorf(
			"%s: %s is not supported: edit the specification (\"rowel export\") and run \"rowel apply\"",
			command.Name(c), args[0])
	case is("dump"):
		return command.UsageErrorf("%s: dump is not supported: use \"rowel export\"", command.Name(c))
	}
	return command.UsageErrorf("%s: invalid keyword: %.80q; use show or list", command.Name(c), args[0])
}

func show(c *cli.Context, args []string, now time.Time) error {
	if len(args) > 0 && len(args[0]) > 1 && slurmcli.Abbreviates(args[0], "configuration") {
		return remote.Do(c, func(from *client.Client) error { return showConfig(c, from, now) })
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
		d, err := load(c, from, r)
		if err != nil {
			return err
		}
		rows := r.rows(d)
		if slurmcli.WantsDocument(c) {
			return slurmcli.WriteDocument(c, d.cluster, object{r.entity.key: rowsJSON(r.entity, rows)})
		}
		return jobflag.WriteRecords(c, layout, rows)
	})
}

// load fetches the specification, and what else the requested entity shows.
func load(c *cli.Context, from *client.Client, r *request) (*database, error) {
	spec, _, err := from.Spec(c.Context)
	if err != nil {
		return nil, err
	}
	d := newDatabase(spec, r.namedUsers(), !r.has("woplimits"))
	if r.entity.name != "clusters" && r.entity.name != "tres" {
		return d, nil
	}
	if d.nodes, err = from.Nodes(c.Context, false); err != nil {
		return nil, err
	}
	status, err := from.Status(c.Context)
	d.host, d.port = leaderAddress(status)
	return d, err
}

// leaderAddress returns the leader's API address. The port is "0" if it is unknown.
func leaderAddress(status *wire.StatusResponse) (host, port string) {
	for _, m := range status.GetMembers() {
		if m.GetName() == status.GetLeader() {
			host, port, _ = net.SplitHostPort(m.GetApiAddress())
		}
	}
	return host, cmp.Or(port, "0")
}

func showConfig(c *cli.Context, from *client.Client, now time.Time) error {
	spec, _, err := from.Spec(c.Context)
	if err != nil {
		return err
	}
	status, err := from.Status(c.Context)
	if err != nil {
		return err
	}
	host, port := leaderAddress(status)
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
