// Package versioncmd implements "rowel version".
package versioncmd

import (
	"runtime"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

// versionOutput is the JSON output of version. With --slurm, the only field is slurm, the compatible Slurm version.
type versionOutput struct {
	Version  string `json:"version"`  // Rowel version
	Go       string `json:"go"`       // Go version
	Platform string `json:"platform"` // operating system and architecture
}

// Version returns the command "rowel version".
func Version() *cli.Command {
	return &cli.Command{
		Name:  "version",
		Usage: "print the version of this binary",
		Description: command.Manual("Prints the version, the Go version and the platform of this binary. It does not contact a controller.",
			"rowel version --json", command.ExitDone, command.ExitUsage),
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "slurm", Usage: "print the Slurm version that Rowel is compatible with, as sbatch --version does"},
			command.JSONFlag(),
		},
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error {
			if c.Bool("slurm") {
				return command.Printf(c, map[string]string{"slurm": slurmfmt.Version}, "slurm %s\n", slurmfmt.Version)
			}
			output := versionOutput{c.App.Version, runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
			return command.Printf(c, output, "rowel %s (%s, %s)\n", output.Version, output.Go, output.Platform)
		},
	}
}
