// Command rowel-lite is the part of rowel that starts often: Slurm's commands and the processes that run a job. It
// links nothing of the controller, so it starts faster and uses less memory. It is optional: rowel has every command.
package main

import (
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/clustercmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/runcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sacct"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/scancel"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sdiag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/seff"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sinfo"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sprio"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/squeue"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sshare"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sstat"
	"github.com/rowelhq/rowel/core/buildinfo"
)

// version is set by the linker: -ldflags "-X main.version=v1.2.3".
var version string

func main() {
	os.Exit(command.RunWith(newApp(time.Now), slurmcmd.ExpandProgramName(os.Args)[1:], slurmcmd.StrictExitCode))
}

func newApp(now command.Clock) *cli.App {
	flags := []cli.Flag{remote.AddressFlag(), remote.PatienceFlag(), command.JSONFlag()}
	app := command.NewApp(buildinfo.Version(version), flags, []*cli.Command{
		runcmd.Submit(now),
		runcmd.Run(now),
		runcmd.Alloc(now),

		// scontrol runs these.
		jobcmd.Hold(),
		jobcmd.Release(),
		jobcmd.Requeue(),
		jobcmd.Suspend(),
		jobcmd.Resume(),
		jobcmd.Update(now),
		clustercmd.Node(now),
		clustercmd.Partition(),

		runcmd.Shim(),
		runcmd.Host(),
		runcmd.Contain(),
		runcmd.Task(),
		runcmd.ReceiveFile(),

		squeue.Command(now),
		scontrol.Command(now, nil),
		scancel.Command(),
		sinfo.Command(now),
		sacct.Command(now),
		sstat.Command(),
		seff.Command(now),
		sprio.Command(),
		sshare.Command(),
		sacctmgr.Command(now),
		sdiag.Command(now),
		runcmd.Broadcast(),
		runcmd.Sattach(),

		command.Version(),
		command.Help(),
	})
	app.Reader, app.Writer, app.ErrWriter = os.Stdin, os.Stdout, os.Stderr
	return app
}
