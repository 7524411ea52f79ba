package daemoncmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/config"
)

// epilogTime is how long a shutdown waits for jobs after their SIGKILL.
const epilogTime = time.Minute

// endJobsForShutdown returns in time also if the spool hangs: its unit has no timeout, because that could not follow kill_wait.
func endJobsForShutdown(c *cli.Context) error {
	signalled, stop := command.SignalContext(c.Context)
	defer stop()
	loading, cancel := context.WithTimeout(signalled, epilogTime)
	defer cancel()
	loaded, err := loadDaemonConfig(loading, c, (*config.Config).CheckAgent)
	if err != nil || loaded.Agent.LoginOnly {
		return err
	}
	reading, cancel := context.WithTimeout(signalled, stopGrace)
	defer cancel()
	effective, err := awaitWithGrace(reading, hclog.NewNullLogger(), 0, func() (*config.Config, error) {
		return withStoredSettings(loaded, config.AgentDaemon), nil
	})
	if err == nil { // otherwise the spool hangs
		loaded = effective
	}

	ctx, cancel := context.WithTimeout(signalled, cmp.Or(time.Duration(loaded.Agent.KillWait), agent.DefaultKillWait)+epilogTime)
	defer cancel()
	ended, err := awaitUnlessStopped(ctx, hclog.NewNullLogger(), func() (int, error) {
		return agent.EndJobs(ctx, loaded.Spool())
	})
	if err != nil {
		return core.Errorf(core.Conflict, "end the jobs of node %s: %v", loaded.Name, err)
	}
	_, err = fmt.Fprintf(c.App.Writer, "Jobs ended: %d\n", ended)
	return err
}
