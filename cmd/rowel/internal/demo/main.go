// Command demo is rowel with only the commands that `make demo` runs, so that it compiles sooner.
package main

import (
	"os"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemoncmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/runcmd"
	"github.com/rowelhq/rowel/core/buildinfo"
)

func main() {
	app := command.NewApp(buildinfo.Version(""), nil, []*cli.Command{daemoncmd.Dev(nil), runcmd.Shim(), runcmd.Host()})
	app.Reader, app.Writer, app.ErrWriter = os.Stdin, os.Stdout, os.Stderr
	os.Exit(command.Run(app, os.Args[1:]))
}
