package plugincmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// pluginRunsOutput is the JSON output of plugin runs.
type pluginRunsOutput struct {
	Runs []runOutput `json:"runs"` // oldest first; with --skip or --replay, as they were before
}

// runOutput is one run of a command.
type runOutput struct {
	ID         string        `json:"id"`         // also its ROWEL_IDEMPOTENCY_KEY
	Automation *string       `json:"automation"` // null: a reboot
	Command    string        `json:"command"`    // name of the command block, or ~mail, ~signal or ~end
	State      core.RunState `json:"state"`      // waiting, running, retrying, failed or skipped
	Nodes      *string       `json:"nodes"`      // host list; null: none
	Job        *core.JobID   `json:"job"`        // of a mail, a signal or a held end
	Since      *time.Time    `json:"since"`      // when it was queued or replayed, or when it ended
	Failures   uint32        `json:"failures"`   // failed attempts under the present leader
	Error      *string       `json:"error"`      // the last error; of a skipped run, who skipped it
	Input      *string       `json:"input"`      // its standard input; null without --input
}

func pluginRunsCommand() *cli.Command {
	return &cli.Command{
		Name:      "runs",
		Usage:     "list, skip or replay the commands that automations run",
		ArgsUsage: "[NAME]",
		Description: command.Manual(`Lists the unfinished runs of all automations or of the named one, and the failed and
skipped runs of the last seven days. --skip stops runs, and keeps their input. --replay queues failed and skipped
runs again, and repeats failing ones at once. Both require --id or --state, and the operator role.`,
			`rowel plugin runs
			rowel plugin runs export --state retrying --input
			rowel plugin runs export --state retrying --skip
			rowel plugin runs --id 000000000000002a000001 --replay`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{Name: "id", Usage: "`IDS` only these runs, comma-separated (default: all)"},
			&cli.StringSliceFlag{
				Name:  "state",
				Usage: "`STATES` only runs that are waiting, running, retrying, failed or skipped, comma-separated (default: all)",
			},
			&cli.BoolFlag{Name: "input", Usage: "print the standard input of the runs instead of the table (default: false)"},
			&cli.BoolFlag{Name: "skip", Usage: "stop the selected runs (default: false)"},
			&cli.BoolFlag{Name: "replay", Usage: "run the selected runs again (default: false)"},
			command.NoHeaderFlag(), command.JSONFlag(),
		),
		Before: command.Args(0, 1),
		Action: pluginRuns,
	}
}

func pluginRuns(c *cli.Context) error {
	states, controls := c.StringSlice("state"), c.Bool("skip") || c.Bool("replay")
	unknown := slices.IndexFunc(states, func(s string) bool { return !slices.Contains(view.RunStates(), core.RunState(s)) })
	switch {
	case unknown >= 0:
		return command.UsageErrorf("%s: unknown state %.40q: use waiting, running, retrying, failed or skipped", command.Name(c), states[unknown])
	case c.Bool("skip") && c.Bool("replay"):
		return command.UsageErrorf("%s: give only one of --skip and --replay", command.Name(c))
	case controls && len(states)+len(c.StringSlice("id")) == 0:
		return command.UsageErrorf("%s: select the runs with --id or --state", command.Name(c))
	}
	return remote.Do(c, func(from *client.Client) error {
		runs, err := selectRuns(c, from)
		if err == nil && controls {
			runs, err = controlRuns(c, from, runs)
		}
		switch {
		case err != nil:
			return err
		case c.Bool("json"):
			return writeRunsJSON(c.App.Writer, runs, c.Bool("input"))
		case c.Bool("input"):
			return writeRunInputs(c.App.Writer, runs)
		case c.Bool("skip"):
			return command.Printf(c, nil, "Runs skipped: %d. Their input is kept for --replay.\n", len(runs))
		case c.Bool("replay"):
			return command.Printf(c, nil, "Runs replayed: %d\n", len(runs))
		}
		return writeRuns(c.App.Writer, runs, !c.Bool("noheader"))
	})
}

func selectRuns(c *cli.Context, from *client.Client) ([]core.Run, error) {
	filter := client.RunFilter{Automation: c.Args().First(), IDs: c.StringSlice("id"), WithInput: c.Bool("input")}
	runs, err := from.Runs(c.Context, filter)
	if err != nil {
		return nil, err
	}
	for _, id := range filter.IDs {
		if !slices.ContainsFunc(runs, func(run core.Run) bool { return run.ID == id }) {
			return nil, core.Refuse(core.NotFound, "run_not_found", id)
		}
	}
	states := c.StringSlice("state")
	return slices.DeleteFunc(runs, func(run core.Run) bool { return len(states) > 0 && !slices.Contains(states, string(run.State)) }), nil
}

// controlRuns skips or replays runs, and returns those to which that applies.
func controlRuns(c *cli.Context, to *client.Client, runs []core.Run) ([]core.Run, error) {
	verb := core.SkipRuns
	if c.Bool("replay") {
		verb = core.ReplayRuns
	}
	var ids []string
	runs = slices.DeleteFunc(runs, func(run core.Run) bool { return !view.RunAccepts(run, verb, c.IsSet("id")) })
	for _, run := range runs {
		ids = append(ids, run.ID)
	}
	if len(ids) == 0 {
		return nil, nil
	}
	return runs, to.ControlRuns(c.Context, verb, ids)
}

func writeRuns(w io.Writer, runs []core.Run, header bool) error {
	t := view.NewTable(
		view.Left("ID"), view.Left("AUTOMATION"), view.Left("COMMAND"), view.Left("FOR"), view.Left("STATE"), view.Left("SINCE"),
		view.Right("FAILURES"), view.Left("ERROR"),
	)
	for _, run := range runs {
		subject, since := run.Nodes, ""
		if run.Job != 0 {
			subject = fmt.Sprint("job ", run.Job)
		}
		if !run.At.IsZero() {
			since = run.At.Local().Format("2006-01-02T15:04:05")
		}
		if run.State == core.RunSkipped {
			run.Error = "skipped by " + run.Error
		}
		t.Add(run.ID, cmp.Or(run.Slot, "-"), run.Command, cmp.Or(subject, "-"), string(run.State), since, fmt.Sprint(run.Failures), run.Error)
	}
	return t.Write(w, header)
}

func writeRunInputs(w io.Writer, runs []core.Run) error {
	for _, run := range runs {
		if run.Stdin == "" || run.Internal() {
			continue
		}
		if _, err := fmt.Fprintln(w, strings.TrimSuffix(run.Stdin, "\n")); err != nil {
			return err
		}
	}
	return nil
}

func writeRunsJSON(w io.Writer, runs []core.Run, withInput bool) error {
	output := pluginRunsOutput{Runs: []runOutput{}}
	for _, run := range runs {
		shown := runOutput{
			ID: run.ID, Automation: view.OrNull(run.Slot), Command: run.Command, State: run.State, Nodes: view.OrNull(run.Nodes),
			Job: view.OrNull(run.Job), Since: view.TimeOrNull(run.At), Failures: run.Failures, Error: view.OrNull(run.Error),
		}
		if withInput {
			shown.Input = &run.Stdin
		}
		output.Runs = append(output.Runs, shown)
	}
	return view.WriteJSON(w, output)
}

// warnOfSkippedRuns tells what the deactivation of an automation has left undone.
func warnOfSkippedRuns(c *cli.Context, from *client.Client, name string) {
	runs, _ := from.Runs(c.Context, client.RunFilter{Automation: name}) // the deactivation has succeeded
	runs = slices.DeleteFunc(runs, func(run core.Run) bool { return run.State != core.RunSkipped || run.Power != "" })
	if len(runs) > 0 {
		command.WarnAll(c.App.ErrWriter, []string{fmt.Sprintf(
			"skipped runs of %s: %d; after its next activation, rowel plugin runs %[1]s --state skipped --replay runs them", name, len(runs))})
	}
}
