package authcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// auditEventOutput is one line of the JSON output of audit. Events are newest first.
type auditEventOutput struct {
	At      *time.Time  `json:"at"`      // time of the request
	User    string      `json:"user"`    // authenticated user or machine
	From    string      `json:"from"`    // client address, or "socket"
	Call    string      `json:"call"`    // API method
	Target  *string     `json:"target"`  // object of the call; null: none
	Allowed bool        `json:"allowed"` // the request was authorized
	Refused *string     `json:"refused"` // error message; null on success
	Coded   *view.Coded `json:"coded"`   // the error for programs; null on success
	Times   uint32      `json:"times"`   // number of identical denials merged into this event
}

func toAuditEventOutput(e core.AuditEvent) auditEventOutput {
	return auditEventOutput{
		At: view.TimeOrNull(e.At), User: e.User, From: e.From, Call: e.Call, Target: view.OrNull(e.Target), Allowed: !e.Denied,
		Refused: view.OrNull(e.Refused), Coded: view.CodedOf(e.Coded, e.Refused), Times: max(1, e.Times),
	}
}

// Audit returns the command "rowel audit".
func Audit(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "audit",
		Category: command.CategoryCluster,
		Usage:    "show the audit log",
		Description: command.Manual(`Lists operator and admin requests, token changes and all denied requests, newest first. Users' changes to their
own jobs are in the job records instead. --json prints one object per line. Requires the admin role.`,
			`rowel audit --since today
			rowel audit --denied --json`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{
				Name: "user", Aliases: []string{"u"},
				Usage: "`NAMES` only requests of these users (default: no filter)",
			},
			&cli.StringFlag{
				Name: "since", Aliases: []string{"S"},
				Usage: "`TIME` only requests from this time on, such as 2006-01-02T15:04, today or now-2hours (default: no filter)",
			},
			&cli.BoolFlag{Name: "denied", Usage: "only denied requests"},
			&cli.UintFlag{
				Name: "limit", Aliases: []string{"n"}, Value: 100,
				Usage: "`N` maximum number of events, newest first (default: 100)",
			},
			command.JSONFlag(),
		),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error { return runAudit(c, now()) },
	}
}

func runAudit(c *cli.Context, now time.Time) error {
	filter := api.AuditFilter{Users: c.StringSlice("user"), Denied: c.Bool("denied"), Limit: int(min(c.Uint("limit"), 1<<20))}
	if c.IsSet("since") {
		var err error
		if filter.Since, err = notation.ParsePoint(c.String("since"), now); err != nil {
			return command.UsageErrorf("audit: --since: %w", err)
		}
	}
	return remote.Do(c, func(client *api.Client) error {
		events, err := client.Audit(c.Context, filter)
		if err != nil {
			return err
		}
		if c.Bool("json") {
			return writeAuditJSON(c.App.Writer, events)
		}
		return writeAudit(c.App.Writer, events)
	})
}

func writeAuditJSON(w io.Writer, events []core.AuditEvent) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	for _, e := range events {
		if err := encoder.Encode(toAuditEventOutput(e)); err != nil {
			return err
		}
	}
	return nil
}

func writeAudit(w io.Writer, events []core.AuditEvent) error {
	t := view.NewTable(
		view.Left("TIME"), view.Left("USER"), view.Left("FROM"), view.Left("CALL"), view.Left("TARGET"),
		view.Left("OUTCOME"),
	)
	for _, e := range events {
		outcome := cmp.Or(e.Refused, "done")
		if e.Times > 1 {
			outcome = fmt.Sprintf("%d times: %s", e.Times, outcome)
		}
		t.Add(notation.Time(e.At), e.User, e.From, e.Call, view.OrDash(view.OrNull(e.Target)), outcome)
	}
	return t.Write(w, true)
}
