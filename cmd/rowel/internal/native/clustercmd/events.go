package clustercmd

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// eventOutput is one line of the JSON output of events.
type eventOutput struct {
	At        *time.Time `json:"at"`        // time of the event
	Kind      string     `json:"kind"`      // job, node, controller or cluster
	Name      string     `json:"name"`      // job ID, or name of the node, controller or cluster
	State     string     `json:"state"`     // new state
	Text      *string    `json:"text"`      // details
	User      *string    `json:"user"`      // owner of the job; null for other kinds
	Partition *string    `json:"partition"` // partition of the job; null for other kinds
}

// Events returns the command "rowel events".
func Events(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "events",
		Category: command.CategoryCluster,
		Usage:    "show state changes of jobs, nodes and controllers",
		Description: command.Manual(`Prints state changes, oldest first. Events of finished jobs are kept for
jobs.retention (default: 1h). --follow continues across failovers. --json prints one object per line.`,
			`rowel events -S now-10minutes
			rowel events -f --json | jq 'select(.state == "FAILED")'`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing new events"},
			&cli.StringFlag{
				Name: "starttime", Aliases: []string{"S"},
				Usage: "`TIME` only events after this time (default: all; with --follow, now)",
			},
			command.JSONFlag(),
		),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error { return events(c, now()) },
	}
}

func events(c *cli.Context, now time.Time) error {
	var after time.Time
	if c.Bool("follow") {
		after = now
	}
	if c.IsSet("starttime") {
		var err error
		if after, err = notation.ParsePoint(c.String("starttime"), now); err != nil {
			return command.UsageErrorf("%s: --starttime: %w", command.Name(c), err)
		}
	}
	return remote.Do(c, func(client *api.Client) error {
		write := writeEvent
		if c.Bool("json") {
			write = writeEventJSON
		}
		return client.Events(c.Context, after, c.Bool("follow"), func(e *wire.Event) error { return write(c.App.Writer, e) })
	})
}

func writeEvent(w io.Writer, e *wire.Event) error {
	owner := ""
	if e.GetUser() != "" {
		owner = e.GetUser() + "@" + e.GetPartition() + " "
	}
	_, err := fmt.Fprintf(w, "%s %-10s %-12s %-11s %s\n", notation.Time(e.GetAt().AsTime()), e.GetKind(),
		view.Printable(e.GetName()), e.GetState(), view.Printable(owner+e.GetText()))
	return err
}

func writeEventJSON(w io.Writer, e *wire.Event) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(eventOutput{
		At: view.ProtoTime(e.GetAt()), Kind: e.GetKind(), Name: e.GetName(), State: e.GetState(),
		Text: view.OrNull(e.GetText()), User: view.OrNull(e.GetUser()), Partition: view.OrNull(e.GetPartition()),
	})
}
