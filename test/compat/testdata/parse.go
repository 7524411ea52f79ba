package main

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/slurmcmd"
)

// compatParse returns a command line with its flags written out, or nil if it is refused. A release whose parser has
// other names has a file parse-VERSION.go instead.
func compatParse(app *cli.App, words []string) []string {
	line, err := command.Parse(app, slurmcmd.ExpandProgramName(words)[1:])
	if err != nil {
		return nil
	}
	return line.Words("rowel")
}
