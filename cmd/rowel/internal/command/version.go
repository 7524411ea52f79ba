package command

import (
	"fmt"
	"runtime"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
)

// versionOutput is the JSON output of version.
type versionOutput struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Version returns the command "rowel version".
func Version() *cli.Command {
	return &cli.Command{
		Name:        "version",
		Usage:       "print the version of this binary",
		Description: Manual("Prints the version, and with what and for what it was built. Asks no controller.", "rowel version --json", ExitDone, ExitUsage),
		Flags:       []cli.Flag{JSONFlag()},
		Action: func(c *cli.Context) error {
			if err := WantArgs(c, 0, 0); err != nil {
				return err
			}
			output := versionOutput{c.App.Version, runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
			if c.Bool("json") {
				return view.WriteJSON(c.App.Writer, output)
			}
			_, err := fmt.Fprintf(c.App.Writer, "rowel %s (%s, %s)\n", output.Version, output.Go, output.Platform)
			return err
		},
	}
}
