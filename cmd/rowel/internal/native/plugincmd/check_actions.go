package plugincmd

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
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

func toActionOutput(action trial.Action) pluginActionOutput {
	return pluginActionOutput(action)
}

func actionsText(actions []trial.Action) string {
	rows, counts := view.NewTable(view.Left("INPUT"), view.Left("ACTION")), map[string]int{}
	for _, action := range actions {
		if counts[action.Question]++; counts[action.Question] <= shownActions {
			rows.Add(action.Question, shortAction(action.Text))
		}
	}
	return shortenedText(rows, len(actions)-len(rows.Rows))
}

// shortenedText formats a table, if it has rows, and the number of rows that it omits.
func shortenedText(rows *view.Table, omitted int) string {
	switch {
	case len(rows.Rows) == 0:
		return ""
	case omitted == 0:
		return "\n" + rows.Text(true)
	}
	return fmt.Sprintf("\n%sand %d more: use --json to list all\n", rows.Text(true), omitted)
}

func shortAction(text string) string {
	if short := fmt.Sprintf("%.*s", maxActionWidth, text); short != text {
		return short + "…"
	}
	return text
}
