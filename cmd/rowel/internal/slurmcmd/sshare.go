package slurmcmd

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/cluster"
)

// Default formats of sshare and sshare -l.
const (
	sshareFormat     = "account%-20,user,rawshares,normshares,rawusage,effectvusage,fairshare"
	sshareLongFormat = "account%-20,user,rawshares,normshares,rawusage,effectvusage,fairshare,levelfs"
)

// Sshare returns the command "rowel sshare".
func Sshare() *cli.Command {
	return &cli.Command{
		Name:     "sshare",
		Category: command.CategorySlurm,
		Usage:    "list shares and usage as Slurm does",
		Description: command.Manual(`Lists accounts with their shares and usage, and yourself in them; with -a everybody. docs/slurm.md has the names.`,
			`rowel sshare -a
			rowel sshare -n -P -u alice -o account,fairshare`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{Name: "accounts", Aliases: []string{"A", "account"}, Usage: "`NAMES` only these accounts"},
			&cli.StringSliceFlag{Name: "users", Aliases: []string{"u", "user"}, Usage: "`NAMES` only these users"},
			&cli.BoolFlag{Name: "all", Aliases: []string{"a"}, Usage: "all users"},
			&cli.BoolFlag{Name: "Users", Aliases: []string{"U"}, Usage: "users without accounts as a whole"},
			&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "more columns"},
			&cli.StringFlag{Name: "format", Aliases: []string{"o"}, Usage: "`LIST` columns: account,user%10,fairshare"},
			&cli.BoolFlag{Name: "parsable", Aliases: []string{"p"}, Usage: "separate with | and end in one"},
			&cli.BoolFlag{Name: "parsable2", Aliases: []string{"P"}, Usage: "separate with |"},
			command.NoHeaderFlag("n"),
		),
		Before: command.Args(0, 0),
		Action: sshare,
	}
}

func sshare(c *cli.Context) error {
	format := sshareFormat
	if c.Bool("long") {
		format = sshareLongFormat
	}
	layout, err := columns.ParseNames(shareFields(), cmp.Or(c.String("format"), format), "%")
	if err != nil {
		return command.UsageErrorf("%s: --format: %w", command.Name(c), err)
	}
	return remote.Do(c, func(client *api.Client) error {
		all, err := client.Shares(c.Context, false)
		if err != nil {
			return err
		}
		users, accounts := c.StringSlice("users"), c.StringSlice("accounts")
		if len(users) == 0 && !c.Bool("all") {
			users = []string{jobflag.UserName()}
		}
		all = slices.DeleteFunc(all, func(s cluster.FairShare) bool {
			switch {
			case len(accounts) > 0 && !slices.Contains(accounts, s.Account):
				return true
			case s.User == "":
				return c.Bool("Users")
			}
			return !c.Bool("all") && !slices.Contains(users, s.User)
		})
		if c.Bool("parsable") || c.Bool("parsable2") {
			return layout.WriteSeparated(c.App.Writer, all, !c.Bool("noheader"), "|", c.Bool("parsable"))
		}
		return layout.WriteRuled(c.App.Writer, all, !c.Bool("noheader"))
	})
}

// shareFields returns the output fields of sshare.
func shareFields() []columns.Field[cluster.FairShare] {
	type share = cluster.FairShare
	return []columns.Field[share]{
		{Name: "Account", Title: "Account", Width: -20, Value: view.IndentedAccount},
		{Name: "User", Title: "User", Width: 10, Value: func(s share) string { return s.User }},
		{Name: "RawShares", Title: "RawShares", Width: 10, Value: func(s share) string { return view.Decimal(s.Shares) }},
		{Name: "NormShares", Title: "NormShares", Width: 11, Value: func(s share) string { return view.Fraction(s.Part) }},
		{Name: "RawUsage", Title: "RawUsage", Width: 11, Value: func(s share) string { return strconv.FormatUint(s.Cost/1000, 10) }},
		{Name: "EffectvUsage", Title: "EffectvUsage", Width: 13, Value: func(s share) string { return view.Fraction(s.PartUsed) }},
		{Name: "FairShare", Title: "FairShare", Width: 10, Value: func(s share) string {
			if s.User == "" {
				return ""
			}
			return view.Fraction(s.Factor)
		}},
		{Name: "LevelFS", Title: "LevelFS", Width: 10, Value: func(s share) string {
			if s.PartUsed == 0 {
				return "inf"
			}
			return view.Fraction(math.Min(s.Part/s.PartUsed, math.MaxUint32))
		}},
	}
}
