package clustercmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// reservationsOutput is the JSON output of reservation show.
type reservationsOutput struct {
	Reservations []core.Reservation `json:"reservations"` // the selected reservations
}

// Reservation returns the command "rowel reservation".
func Reservation(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "reservation",
		Category: command.CategoryCluster,
		Usage:    "show reservations",
		Subcommands: []*cli.Command{{
			Name:      "show",
			Usage:     "show the details of reservations",
			ArgsUsage: "[RESERVATION...]",
			Description: command.Manual(`Prints the named reservations (default: all) in scontrol's format. To define
reservations, use rowel apply or scontrol create.`,
				"rowel reservation show course",
				command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
			Flags:  remote.Flags(command.JSONFlag()),
			Action: remote.Action(func(c *cli.Context, client *api.Client) error { return showReservations(c, client, now()) }),
		}},
	}
}

func showReservations(c *cli.Context, client *api.Client, now time.Time) error {
	spec, _, err := client.PartOfSpec(c.Context, api.SpecFilter{OnlyUsers: true, OnlyAccounts: true})
	if err != nil {
		return err
	}
	output := reservationsOutput{Reservations: append([]core.Reservation{}, spec.Reservations...)}
	if c.NArg() > 0 {
		output.Reservations = output.Reservations[:0]
	}
	for _, name := range c.Args().Slice() {
		at := slices.IndexFunc(spec.Reservations, func(r core.Reservation) bool { return r.Name == name })
		if at < 0 {
			return core.Refuse(core.NotFound, "reservation_not_found", name)
		}
		output.Reservations = append(output.Reservations, spec.Reservations[at])
	}
	texts := view.List(output.Reservations, func(r core.Reservation) string { return reservationText(new(r.At(now)), now) })
	return command.Printf(c, output, "%s", strings.Join(texts, "\n"))
}

// reservationText formats one reservation in scontrol's format.
func reservationText(r *core.Reservation, now time.Time) string {
	state := "INACTIVE"
	if !now.Before(r.Start) && now.Before(r.End) {
		state = "ACTIVE"
	}
	nodes := r.Nodes
	for _, part := range r.Parts {
		nodes += fmt.Sprintf(" Part=%s:cpu:%d", part.Nodes, part.CPUs) + strings.TrimSuffix(","+string(part.Gres), ",")
	}
	if r.Licenses != "" {
		nodes += " Licenses=" + string(r.Licenses)
	}
	users := strings.Join(slurmfmt.AccessList(r.Users, r.DenyUsers), ",")
	if len(r.Groups) > 0 {
		users += " Groups=" + strings.Join(r.Groups, ",")
	}
	return fmt.Sprintf(`ReservationName=%s StartTime=%s EndTime=%s Duration=%s
   Nodes=%s Flags=%s
   Users=%s Accounts=%s State=%s
`, r.Name, notation.Time(r.Start), notation.Time(r.End), notation.TimeLimit(r.End.Sub(r.Start)),
		nodes, strings.Join(slurmattr.FlagsOfReservation(r), ","), users, strings.Join(slurmfmt.AccessList(r.Accounts, r.DenyAccounts), ","), state)
}
