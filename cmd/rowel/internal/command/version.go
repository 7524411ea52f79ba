package command

import (
	"runtime"

	"github.com/urfave/cli/v2"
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
		Name:  "version",
		Usage: "print the version of this binary",
		Description: Manual("Prints the version, and with what and for what it was built. Asks no controller.",
			"rowel version --json", ExitDone, ExitUsage),
		Flags:  []cli.Flag{JSONFlag()},
		Before: Args(0, 0),
		Action: func(c *cli.Context) error {
			output := versionOutput{c.App.Version, runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
			return Printf(c, output, "rowel %s (%s, %s)\n", output.Version, output.Go, output.Platform)
		},
	}
}
