package command

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
)

// Printf prints a command's result: as JSON with --json, and as the formatted text otherwise.
func Printf(c *cli.Context, result any, format string, args ...any) error {
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, result)
	}
	_, err := fmt.Fprintf(c.App.Writer, format, args...)
	return err
}

// PrintTable prints a command's result: as JSON with --json, and otherwise as the table, following --noheader.
func PrintTable(c *cli.Context, result any, table *view.Table) error {
	return Printf(c, result, "%s", table.Text(!c.Bool("noheader")))
}
