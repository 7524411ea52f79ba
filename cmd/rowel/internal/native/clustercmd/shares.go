package clustercmd

import (
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// sharesOutput is the JSON output of shares.
type sharesOutput struct {
	Shares []shareOutput `json:"shares"` // accounts and their users, parents before children
}

type shareOutput struct {
	Account  *string  `json:"account"`        // account name; null: the root
	User     *string  `json:"user"`           // user name; null: the account as a whole
	Shares   uint32   `json:"shares"`         // configured shares
	Part     float64  `json:"part"`           // fraction of the parent's shares
	Used     uint64   `json:"billed_seconds"` // usage, decayed by the half-life
	PartUsed float64  `json:"part_used"`      // fraction of the parent's usage
	Factor   *float64 `json:"factor"`         // fair-share factor from 0 to 1; users only
}

// Shares returns the command "rowel shares".
func Shares() *cli.Command {
	return &cli.Command{
		Name:     "shares",
		Category: command.CategoryCluster,
		Usage:    "show fair-share usage and factors",
		Description: command.Manual(`Lists accounts and their users with shares, usage and fair-share factor. Usage is
in hours, weighted by the specification's billing block, and decays with its half_life.`,
			`rowel shares
			rowel shares --user ann`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{
				Name: "user", Aliases: []string{"u"},
				Usage: "`NAMES` only these users, comma-separated (default: no filter)",
			},
			command.NoHeaderFlag(), remote.StaleFlag(), command.JSONFlag(),
		),
		Before: command.Args(0, 0),
		Action: remote.Action(shares),
	}
}

func shares(c *cli.Context, client *api.Client) error {
	all, err := client.Shares(c.Context, c.Bool("stale"))
	if err != nil {
		return err
	}
	users, err := username.Widen(c.Context, client, c.StringSlice("user"))
	if err != nil {
		return err
	}
	if len(users) > 0 {
		all = slices.DeleteFunc(all, func(s cluster.FairShare) bool { return !slices.Contains(users, s.User) })
	}
	t := view.NewTable(
		view.Left("ACCOUNT"), view.Left("USER"), view.Right("SHARES"), view.Right("PART"), view.Right("HOURS"),
		view.Right("PART USED"), view.Right("FACTOR"),
	)
	output := sharesOutput{Shares: []shareOutput{}}
	for _, s := range all {
		out := shareOutput{
			Account: view.OrNull(s.Account), User: view.OrNull(s.User), Shares: s.Shares, Part: s.Part,
			Used: s.Cost/1000 + s.Cost%1000/500, PartUsed: s.PartUsed,
		}
		factor := ""
		if s.User != "" {
			out.Factor, factor = &s.Factor, view.Fraction(s.Factor)
		}
		output.Shares = append(output.Shares, out)
		t.Add(view.IndentedAccount(s), s.User, view.Decimal(s.Shares), view.Fraction(s.Part),
			strconv.FormatFloat(float64(s.Cost)/3.6e6, 'f', 1, 64), view.Fraction(s.PartUsed), factor)
	}
	return command.PrintTable(c, output, t)
}
