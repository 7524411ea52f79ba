// Package sreport implements the cluster, user and job size reports of Slurm's sreport on the job history.
package sreport

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// Command returns the command "rowel sreport".
func Command(now command.Clock) *cli.Command {
	return newCommand(now, fetch)
}

// source returns the data of a query.
type source func(*cli.Context, *query, time.Time) (*site, error)

func newCommand(now command.Clock, from source) *cli.Command {
	return &cli.Command{
		Name:      "sreport",
		Category:  command.CategorySlurm,
		Usage:     "report usage by cluster, account, user and job size, as Slurm does",
		ArgsUsage: "[cluster|user|job REPORT [start=TIME] [end=TIME] [OPTION]...]",
		Description: command.Manual(`Prints one of: cluster Utilization, cluster AccountUtilizationByUser, cluster
AccountUtilizationByQOS, cluster UserUtilizationByAccount, user TopUsage, job SizesByAccount.
The period is whole hours, by default yesterday.
Without arguments it reads requests from standard input. docs/accounting.md lists the options.`,
			`rowel sreport -t hours cluster AccountUtilizationByUser start=now-30days end=now tree
			rowel sreport -T gres/gpu user top start=now-7days end=now`,
			command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat(slurmcli.ReportFlags(), []cli.Flag{
			&cli.BoolFlag{Name: "noheader", Aliases: []string{"n"}, Usage: "print no header"},
			&cli.StringFlag{
				Name: "time", Aliases: []string{"t"},
				Usage: "`UNIT` Seconds, Minutes, Hours, Percent, SecPer, MinPer or HourPer (default: Minutes)",
			},
			&cli.StringFlag{
				Name: "tres", Aliases: []string{"T"}, EnvVars: []string{"SREPORT_TRES"},
				Usage: "`LIST` resources, such as cpu,mem,gres/gpu,billing, or ALL (default: cpu)",
			},
			&cli.StringFlag{Name: "sort", Aliases: []string{"s"}, Usage: "`ORDER` of users: Name or Time (default: Time)"},
			&cli.BoolFlag{Name: "all_clusters", Aliases: []string{"a"}, Usage: "include all clusters (Rowel has one)"},
			&cli.BoolFlag{Name: "quiet", Aliases: []string{"Q"}, Usage: "print only reports and errors (the default)"},
			&cli.BoolFlag{Name: "archive", Usage: "read the PostgreSQL archive"},
		}, slurmcli.ClusterFlags())...),
		Action: func(c *cli.Context) error {
			run := func(words []string) error { return run(c, words, now(), from) }
			if c.NArg() == 0 {
				return slurmcli.Interact(c, slurmcli.Input(c), "quiet", run)
			}
			return run(c.Args().Slice())
		},
	}
}

func run(c *cli.Context, words []string, now time.Time, from source) error {
	if slurmcli.Abbreviates(words[0], "version") {
		_, err := fmt.Fprintln(c.App.Writer, "slurm", slurmfmt.Version)
		return err
	}
	q, err := parseQuery(words, now)
	if err == nil {
		err = q.setDisplay(cmp.Or(c.String("time"), "minutes"), cmp.Or(c.String("sort"), "time"), c.String("tres"))
	}
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	s, err := from(c, q, now)
	if err != nil {
		return err
	}
	for _, name := range q.clusters {
		if !has([]string{s.cluster, "all"}, name) {
			return slurmcli.UnknownCluster(c, name, s.cluster)
		}
	}
	if err := q.resolveResources(s); err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	return q.report.build(q, s).write(c, q)
}

func fetch(c *cli.Context, q *query, now time.Time) (s *site, _ error) {
	err := slurmcli.Connect(c, false, func(from *client.Client, _ string) error {
		spec, _, err := from.PartOfSpec(c.Context, client.SpecFilter{OnlyUsers: true})
		if err != nil {
			return err
		}
		var nodes []*core.Node
		if nodes, err = from.Nodes(c.Context, false); err != nil {
			return err
		}
		outages, err := from.Outages(c.Context)
		if s = newSite(spec, nodes, outages, q.start, earlier(q.end, now)); err != nil || !q.start.Before(now) {
			return err
		}
		report, err := from.Report(c.Context, &wire.ReportRequest{
			Since: wire.FromTime(q.start), Until: wire.FromTime(q.end), Partitions: q.partitions, Archive: c.Bool("archive"),
			Usages: true, UsagesByQos: true,
		})
		if err != nil {
			return err
		}
		s.usages = report.GetUsages()
		for account, parent := range report.GetFormerParents() {
			if _, exists := s.parents[account]; !exists {
				s.parents[account] = parent
			}
		}
		return resolveUsers(c.Context, from, q, s)
	})
	return s, err
}

// resolveUsers gives the query and the usage the cluster's names, so that a user has one line. Older jobs may have others.
func resolveUsers(ctx context.Context, from *client.Client, q *query, s *site) error {
	users := slices.Clone(q.users)
	for _, u := range s.usages {
		users = append(users, u.GetUser())
	}
	var names username.Names
	err := names.Resolve(ctx, from, users...)
	q.users = names.Widen(q.users)
	q.withUsage = map[string]bool{}
	for _, u := range s.usages {
		u.User = names.Of(u.GetUser())
		q.withUsage[u.GetUser()] = true
	}
	return err
}
