package program

import (
	"maps"
	"os"

	"github.com/rowelhq/rowel/core/internal/jobenv"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// CommandsVariable has Daemon.Commands, for programs that set their own PATH.
const CommandsVariable = "ROWEL_COMMANDS_DIR"

// Daemon directs the Slurm commands of a site's programs to the controller or agent that runs them. Otherwise a program
// would find the commands of a Slurm that is still installed.
type Daemon struct {
	Commands string // the directory with the daemon's links to Rowel's commands
	Socket   string // of its API
}

// Env returns a program's own variables with those of the daemon added.
func (d Daemon) Env(own map[string]string) map[string]string {
	env := map[string]string{CommandsVariable: d.Commands, localsock.DaemonVariable: d.Socket, "SLURM_CONF": jobenv.SlurmConf()}
	if zone, set := os.LookupEnv("TZ"); set {
		env["TZ"] = zone
	}
	maps.Copy(env, own)
	env["PATH"] = d.Commands + ":" + systemPath
	if own["PATH"] != "" { // the site has chosen its programs
		env["PATH"] = own["PATH"] + ":" + d.Commands
	}
	return env
}
