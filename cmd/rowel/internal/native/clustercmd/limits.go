package clustercmd

import (
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// limitsOutput is the JSON output of limits.
type limitsOutput struct {
	Limits []limitOutput `json:"limits"` // aggregate limits
}

type limitOutput struct {
	Of      string  `json:"of"`      // scope: qos, account, member (one user in one account) or license
	Name    string  `json:"name"`    // QOS, account or license name
	User    *string `json:"user"`    // user that the limit applies to; null: all users
	Measure string  `json:"measure"` // jobs, submitted, nodes, cpus, memory_mib, gpus, gres, licenses, billing, run_minutes, accruing
	Gres    *string `json:"gres"`    // resource name if measure is gres, licenses or run_minutes
	Used    uint64  `json:"used"`    // current usage
	Most    uint64  `json:"most"`    // the limit
}

// Limits returns the command "rowel limits".
func Limits() *cli.Command {
	return &cli.Command{
		Name:     "limits",
		Category: command.CategoryCluster,
		Usage:    "show limits and their current usage",
		Description: command.Manual(`Lists the aggregate limits of QOS, accounts, users and licenses, with their current
usage. A per-user limit appears only for users with jobs under it. For per-job limits, see rowel export.`,
			`rowel limits
			rowel limits --user ann`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{
				Name: "user", Aliases: []string{"u"},
				Usage: "`NAMES` only limits of these users, comma-separated (default: no filter)",
			},
			command.NoHeaderFlag(), remote.StaleFlag(), command.JSONFlag(),
		),
		Before: command.Args(0, 0),
		Action: remote.Action(limits),
	}
}

func limits(c *cli.Context, client *api.Client) error {
	all, err := client.Limits(c.Context, c.Bool("stale"))
	if err != nil {
		return err
	}
	users, err := username.Widen(c.Context, client, c.StringSlice("user"))
	if err != nil {
		return err
	}
	if len(users) > 0 {
		all = slices.DeleteFunc(all, func(l api.LimitUsage) bool { return !slices.Contains(users, l.User) })
	}
	t := view.NewTable(
		view.Left("OF"), view.Left("NAME"), view.Left("USER"), view.Left("LIMIT"), view.Right("USED"),
		view.Right("MOST"),
	)
	output := limitsOutput{Limits: []limitOutput{}}
	for _, l := range all {
		output.Limits = append(output.Limits, limitOutput{
			Of: string(l.Scope), Name: l.Name, User: view.OrNull(l.User), Measure: string(l.Measure),
			Gres: view.OrNull(l.Gres), Used: l.Used, Most: l.Most,
		})
		amount := func(n uint64) string {
			if l.Measure == cluster.MemoryMiB {
				return notation.Memory(n)
			}
			return strconv.FormatUint(n, 10)
		}
		measure := string(l.Measure)
		switch l.Measure {
		case cluster.MemoryMiB:
			measure = "memory"
		case cluster.Gres:
			measure = l.Gres
		case cluster.Minutes:
			measure = "run_minutes/" + l.Gres
		case cluster.Licenses:
			if l.Gres != "" {
				measure = "license/" + l.Gres
			}
		}
		t.Add(string(l.Scope), l.Name, l.User, measure, amount(l.Used), amount(l.Most))
	}
	return command.PrintTable(c, output, t)
}
