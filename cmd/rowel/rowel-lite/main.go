// Command rowel-lite is the part of rowel that starts often: Slurm's commands, the most frequent native ones, and the
// processes that run a job. It links nothing of the controller, so it starts faster and uses less memory. It is
// optional: rowel has every command.
package main

import (
	"os"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/litecmds"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/slurmcmd"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core/buildinfo"
)

// version is set by the linker: -ldflags "-X main.version=v1.2.3".
var version string

func main() {
	time.Local = notation.Zone(os.Getenv("TZ"))
	words, set := slurmcmd.ExpandProgramName(os.Args)[1:], litecmds.Set{Now: time.Now}
	commands := set.For(words)
	if commands == nil {
		commands = set.All()
	}
	app := command.NewApp(buildinfo.Version(version), remote.GlobalFlags(), commands)
	command.UseSite(app, remote.SiteOptions)
	app.Reader, app.Writer, app.ErrWriter = os.Stdin, os.Stdout, os.Stderr
	os.Exit(command.RunWith(app, words, slurmcmd.TranslateFailure))
}
