package plugincmd

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core/trial"
)

// pluginActionOutput is a trial.Action in the JSON output of plugin check.
type pluginActionOutput struct {
	Question string `json:"question"` // input that caused it
	Text     string `json:"text"`     // kind and fields of the action
}

// The limits of actions in a table.
const (
	shownActions   = 5 // per input
	maxActionWidth = 120
)

func extraGrantFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:  "extra-grant",
		Usage: "`GRANT` that the manifest does not request, such as command:export; repeatable (default: none)",
	}
}

func toActionOutputs(actions []trial.Action) []pluginActionOutput {
	out := []pluginActionOutput{}
	for _, action := range actions {
		out = append(out, pluginActionOutput(action))
	}
	return out
}

func writeActions(w io.Writer, actions []trial.Action) error {
	if len(actions) == 0 {
		return nil
	}
	rows, counts := view.NewTable(view.Left("INPUT"), view.Left("ACTION")), map[string]int{}
	for _, action := range actions {
		if counts[action.Question]++; counts[action.Question] <= shownActions {
			rows.Add(action.Question, shortAction(action.Text))
		}
	}
	fmt.Fprintln(w)
	if err := rows.Write(w, true); err != nil || len(rows.Rows) == len(actions) {
		return err
	}
	_, err := fmt.Fprintf(w, "and %d more: use --json to list all\n", len(actions)-len(rows.Rows))
	return err
}

func shortAction(text string) string {
	if short := fmt.Sprintf("%.*s", maxActionWidth, text); short != text {
		return short + "…"
	}
	return text
}
