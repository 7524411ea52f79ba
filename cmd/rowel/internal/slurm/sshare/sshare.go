// Package sshare implements Slurm's sshare, which lists the fair-share tree.
package sshare

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/balance"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// The default formats, after the columns that name the association.
const (
	shortFormat = "RawShares,NormShares,RawUsage,EffectvUsage,FairShare"
	longFormat  = "RawShares,NormShares,RawUsage,NormUsage,EffectvUsage,FairShare,LevelFS,GrpTRESMins,TRESRunMins"
)

// Share is one association with the figures of the whole tree that its fields need.
type Share struct {
	cluster.FairShare
	clusterName, parent string
	totalCost           uint64
	balance             balance.Balance // only if it is printed
}

// Command returns the command "rowel sshare".
func Command() *cli.Command {
	return &cli.Command{
		Name:     "sshare",
		Category: command.CategorySlurm,
		Usage:    "list fair-share values and usage, as Slurm does",
		Description: command.Manual("Lists the accounts with their shares and usage, and your own usage in each.",
			`rowel sshare -a
			rowel sshare -n -P -u alice -o account,fairshare`, command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat([]cli.Flag{
			&cli.StringSliceFlag{Name: "accounts", Aliases: []string{"A", "account"}, Usage: "`NAMES` only these accounts (default: no filter)"},
			&cli.StringSliceFlag{Name: "users", Aliases: []string{"u", "user"}, Usage: "`NAMES` list these users (default: you)"},
			&cli.BoolFlag{Name: "all", Aliases: []string{"a"}, Usage: "list all users"},
			&cli.BoolFlag{Name: "Users", Aliases: []string{"U"}, Usage: "omit the lines of whole accounts"},
			&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "print more fields"},
			&cli.BoolFlag{Name: "partition", Aliases: []string{"m"}, Usage: "add the Partition field, which is empty"},
			&cli.StringFlag{
				Name: "format", Aliases: []string{"o"},
				Usage: "`LIST` comma-separated fields, such as account,user%10 (default: Slurm's fields)",
			},
			&cli.BoolFlag{Name: "helpformat", Aliases: []string{"e"}, Usage: "list the fields of --format"},
			command.NoHeaderFlag("n"),
			slurmcli.VerboseFlag(),
		}, slurmcli.ReportFlags(), slurmcli.DocumentFlags(), slurmcli.ClusterFlags())...),
		Before: command.Args(0, 0),
		Action: run,
	}
}

func run(c *cli.Context) error {
	if c.Bool("helpformat") {
		return slurmcli.WriteNames(c, slurmcli.FieldNames(Fields()))
	}
	layout, err := slurmcli.ParseReport(c, Fields(), cmp.Or(c.String("format"), defaultFormat(c)))
	if err != nil {
		return err
	}
	slurmcli.ReportFields(c, layout)
	return slurmcli.Connect(c, true, func(from *client.Client, name string) error {
		tree, err := from.Shares(c.Context, false)
		if err != nil {
			return err
		}
		users, err := username.Widen(c.Context, from, selectedUsers(c))
		if err != nil {
			return err
		}
		shares := selectShares(c, users, annotate(tree, name))
		ofBudgets := func(f *columns.Field[Share]) bool { return strings.Contains(f.Name, "TRES") }
		if slurmcli.WantsDocument(c) || slices.ContainsFunc(layout.Fields(), ofBudgets) {
			if err := addBalances(c.Context, from, tree, shares); err != nil {
				return err
			}
		}
		if slurmcli.WantsDocument(c) {
			return slurmcli.WriteDocument(c, name, "openapi_shares_resp", slurmfmt.Object{"shares": sharesJSON(shares)})
		}
		if fields := layout.Fields(); len(fields) == 1 && fields[0].Name == "Account" {
			// Tools read this as the list of valid accounts, and would take a blank line for one.
			shares = slices.DeleteFunc(shares, func(s Share) bool { return s.Account == "" && s.User != "" })
		}
		return jobflag.WriteRecords(c, layout, shares)
	})
}

func addBalances(ctx context.Context, from *client.Client, tree []cluster.FairShare, shares []Share) error {
	spec, _, err := from.Spec(ctx)
	if err != nil {
		return err
	}
	sheet, err := balance.Read(ctx, from, spec, tree)
	if err != nil {
		return err
	}
	running, err := from.Jobs(ctx, client.JobFilter{States: []core.JobState{core.JobRunning, core.JobSuspended, core.JobCompleting}})
	if err != nil {
		return err
	}
	spec.Normalize()
	sheet.CountJobs(cluster.New(spec), running, time.Now())
	for i := range shares {
		shares[i].balance = sheet.OfPayer(shares[i].Payer)
	}
	return nil
}

func defaultFormat(c *cli.Context) string {
	format := "Account,User,"
	if c.Bool("partition") {
		format += "Partition,"
	}
	if c.Bool("long") {
		return format + longFormat
	}
	return format + shortFormat
}

// annotate completes the associations of a tree, which begins with its root and has each account before its members.
func annotate(tree []cluster.FairShare, clusterName string) []Share {
	tree = mergeRoot(tree)
	shares := make([]Share, len(tree))
	lastAtDepth := map[uint32]string{}
	for i, s := range tree {
		lastAtDepth[s.Depth] = cmp.Or(s.Account, "root")
		shares[i] = Share{s, clusterName, lastAtDepth[s.Depth-1], tree[0].Cost, balance.Balance{}}
	}
	return shares
}

// mergeRoot makes an account named root the root if it is the only one at the top, as after an import.
func mergeRoot(tree []cluster.FairShare) []cluster.FairShare {
	if len(tree) < 2 || tree[1].Account != "root" || slices.ContainsFunc(tree[2:], func(s cluster.FairShare) bool { return s.Depth == 1 }) {
		return tree
	}
	tree = slices.Concat(tree[:1], tree[2:])
	for i := range tree[1:] {
		tree[i+1].Depth--
	}
	return tree
}

// selectedUsers returns nil for all users.
func selectedUsers(c *cli.Context) []string {
	if c.Bool("all") {
		return nil
	}
	if users := c.StringSlice("users"); len(users) > 0 {
		return slurmcli.UserNames(users)
	}
	return []string{jobflag.UserName()}
}

func selectShares(c *cli.Context, users []string, shares []Share) []Share {
	accounts := c.StringSlice("accounts")
	shares = slices.DeleteFunc(shares, func(s Share) bool { return !s.matches(accounts, users) || s.User == "" && c.Bool("Users") })
	indent(shares)
	return shares
}

// indent makes each line one deeper than that of its parent, or not at all if the parent is not listed, as Slurm does.
func indent(shares []Share) {
	depths := map[string]uint32{} // of the members of the listed accounts
	for i := range shares {
		s := &shares[i]
		s.Depth = depths[s.parent]
		if s.User == "" {
			depths[cmp.Or(s.Account, "root")] = s.Depth + 1
		}
	}
}

// Shares returns the member "shares" of sshare --json. An empty list selects all.
func Shares(ctx context.Context, from *client.Client, clusterName string, accounts, users []string) (slurmfmt.Object, error) {
	tree, err := from.Shares(ctx, false)
	if err != nil {
		return nil, err
	}
	if users, err = username.Widen(ctx, from, users); err != nil {
		return nil, err
	}
	shares := slices.DeleteFunc(annotate(tree, clusterName), func(s Share) bool { return !s.matches(accounts, users) })
	err = addBalances(ctx, from, tree, shares)
	return sharesJSON(shares), err
}

func (s Share) matches(accounts, users []string) bool {
	named := func(account string) bool { return strings.EqualFold(account, cmp.Or(s.Account, "root")) }
	return (len(accounts) == 0 || slices.ContainsFunc(accounts, named)) &&
		(len(users) == 0 || s.User == "" || slices.Contains(users, s.User))
}

// rawUsage is rounded, because usage begins to decay at once.
func (s Share) rawUsage() uint64 { return s.Cost/1000 + s.Cost%1000/500 }

func (s Share) normalizedUsage() float64 { return float64(s.Cost) / float64(max(s.totalCost, 1)) }

func (s Share) level() float64 { return min(s.Part/s.PartUsed, math.MaxUint32) }

// Fields returns the output fields of sshare.
func Fields() []columns.Field[Share] {
	field := func(name string, width int, value func(Share) string) columns.Field[Share] {
		return columns.Field[Share]{Name: name, Title: name, Width: width, Value: value}
	}
	empty := func(Share) string { return "" }
	usage := field("RawUsage", 11, func(s Share) string { return strconv.FormatUint(s.rawUsage(), 10) })
	usage.Overflow = columns.Widen
	return []columns.Field[Share]{
		field("Account", -20, func(s Share) string { return view.IndentedAccount(s.FairShare) }),
		field("Cluster", 10, func(s Share) string { return s.clusterName }),
		field("EffectvUsage", 13, func(s Share) string { return view.Fraction(s.PartUsed) }),
		field("FairShare", 10, func(s Share) string {
			if s.User == "" {
				return ""
			}
			return view.Fraction(s.Factor)
		}),
		field("GrpTRESMins", 30, func(s Share) string { return s.balance.Limits() }),
		field("GrpTRESRaw", 30, func(s Share) string { return s.balance.Used() }),
		field("ID", 6, func(Share) string { return "0" }),
		field("LevelFS", 10, func(s Share) string {
			if s.PartUsed == 0 {
				return "inf"
			}
			return view.Fraction(s.level())
		}),
		field("NormShares", 11, func(s Share) string { return view.Fraction(s.Part) }),
		field("NormUsage", 11, func(s Share) string { return view.Fraction(s.normalizedUsage()) }),
		field("Partition", 12, empty),
		field("RawShares", 10, func(s Share) string {
			if s.Shares == 0 {
				return "parent"
			}
			return view.Decimal(s.Shares)
		}),
		usage,
		field("TRESRunMins", 30, func(s Share) string { return s.balance.RunMinutes() }),
		field("User", 10, func(s Share) string { return s.User }),
	}
}

func sharesJSON(shares []Share) slurmfmt.Object {
	type object = slurmfmt.Object
	list, total := []object{}, uint64(0)
	for _, s := range shares {
		kind, factor, level := "ASSOCIATION", slurmfmt.Unset(), slurmfmt.Infinite()
		if s.User != "" {
			kind, factor = "USER", slurmfmt.Number(s.Factor)
		}
		if s.PartUsed > 0 {
			level = slurmfmt.Number(s.level())
		}
		minutes, used, running := []object{}, []object{}, []object{}
		for _, resource := range s.balance.Resources {
			limit := slurmfmt.Infinite()
			if n := s.balance.Minutes.Of(resource); n >= 0 {
				limit = slurmfmt.Number(uint64(n))
			}
			minutes = append(minutes, object{"name": resource, "value": limit})
			used = append(used, object{"name": resource, "value": s.balance.Seconds(resource)})
			running = append(running, object{"name": resource, "value": slurmfmt.Number(s.balance.RunSeconds(resource))})
		}
		total += uint64(s.Shares)
		list = append(list, object{
			"id": 0, "cluster": s.clusterName, "name": cmp.Or(s.User, s.Account, "root"), "parent": s.parent,
			"partition": "", "type": []string{kind}, "usage": s.rawUsage(),
			"shares": slurmfmt.Number(s.Shares), "shares_normalized": slurmfmt.Number(s.Part),
			"effective_usage": slurmfmt.Number(s.PartUsed), "usage_normalized": slurmfmt.Number(s.normalizedUsage()),
			"fairshare": object{"factor": factor, "level": level},
			"tres":      object{"run_seconds": running, "group_minutes": minutes, "usage": used},
		})
	}
	return object{"shares": list, "total_shares": total}
}
