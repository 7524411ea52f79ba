// Command rowel is Rowel's command line for users and operators, and also runs its daemons (controller, agent, dev).
// This package only lists the commands; the packages under internal implement them.
package main

import (
	"io"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	_ "github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite/redirect" // frequent commands run in rowel-lite
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/daemoncmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/litecmds"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/assesscmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/importcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/authcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/clustercmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/imagecmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/jobcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/plugincmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/runcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/speccmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/versioncmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/simulatecmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/backupcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/configcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/raftcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/setupcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/jobcomp"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacct"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scancel"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scrontab"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sdiag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/seff"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sinfo"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/slurmcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sprio"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/squeue"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sreport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sshare"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sstat"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core/agent/container"
	"github.com/rowelhq/rowel/core/buildinfo"
	"github.com/rowelhq/rowel/core/config"
)

// version is set by the linker: -ldflags "-X main.version=v1.2.3".
var version string

func main() {
	time.Local = notation.Zone(os.Getenv("TZ"))
	os.Exit(run(time.Now, slurmcmd.ExpandProgramName(slurmcmd.ExpandEnroot(os.Args)), os.Stdin, os.Stdout, os.Stderr))
}

// run executes a command line and returns the exit code of the process.
func run(now command.Clock, words []string, stdin io.Reader, stdout, stderr io.Writer) int {
	var app *cli.App
	frequent := litecmds.Set{Now: now, FormatSpec: config.FormatSpec, ContainerExec: container.Exec}
	if commands := frequent.For(words[1:]); commands != nil {
		app = command.NewApp(buildinfo.Version(version), remote.GlobalFlags(), commands)
	} else {
		app = newApp(now)
	}
	command.UseSite(app, remote.SiteOptions)
	app.Reader, app.Writer, app.ErrWriter = stdin, stdout, stderr
	return command.RunWith(app, words[1:], slurmcmd.TranslateFailure)
}

// newApp lists every command. Help shows them by category, in this order.
func newApp(now command.Clock) *cli.App {
	return command.NewApp(buildinfo.Version(version), remote.GlobalFlags(), []*cli.Command{
		runcmd.Submit(now),
		runcmd.Run(now),
		runcmd.Alloc(now),
		runcmd.Attach(),
		jobcmd.Queue(now),
		jobcmd.Explain(now),
		jobcmd.Priority(),
		jobcmd.Job(now),
		jobcmd.Cancel(),
		jobcmd.Hold(),
		jobcmd.Release(),
		jobcmd.Requeue(),
		jobcmd.Suspend(),
		jobcmd.Resume(),
		jobcmd.Update(now),
		runcmd.Logs(),
		runcmd.Wait(now),
		jobcmd.History(now),
		imagecmd.Image(daemoncmd.LoadContainerSettings),

		clustercmd.Nodes(),
		clustercmd.Node(now, daemoncmd.NodeInspect()),
		clustercmd.Partition(),
		clustercmd.Reservation(now),
		speccmd.Apply(),
		speccmd.Export(),
		assesscmd.Assess(assesscmd.Simulator{
			Flags: simulatecmd.AssessmentFlags(), Check: simulatecmd.CheckAssessment, Replay: simulatecmd.ReplayAssessment,
		}),
		importcmd.Import(),
		clustercmd.Limits(),
		clustercmd.Shares(),
		plugincmd.Plugin(),
		simulatecmd.Simulate(),
		clustercmd.Member(),
		backupcmd.Backup(),
		backupcmd.Snapshot(),
		jobcmd.PurgeEnvironments(),
		clustercmd.Status(),
		authcmd.Login(),
		authcmd.Logout(),
		jobcmd.Report(now),
		clustercmd.Events(now),
		clustercmd.Top(now),
		authcmd.Token(),
		setupcmd.JoinToken(),
		setupcmd.Init(backupcmd.VerifyBackup),
		setupcmd.Reset(),
		setupcmd.Join(),
		authcmd.Audit(now),

		daemoncmd.Dev(web.StartDev),
		daemoncmd.Controller(),
		daemoncmd.Agent(),
		web.Command(),
		daemoncmd.Operator(),
		daemoncmd.CompilePlugin(),
		runcmd.Shim(),
		runcmd.Host(),
		daemoncmd.Config(web.CheckFiles, configcmd.Commands()...),
		daemoncmd.PAMAdopt(),
		daemoncmd.PMIxHelper(),
		setupcmd.TLS(now),
		raftcmd.Raft(now),
		runcmd.Contain(container.Exec),
		runcmd.Task(),
		runcmd.ReceiveFile(),

		squeue.Command(now),
		scontrol.Command(now, config.FormatSpec),
		scancel.Command(),
		sinfo.Command(now),
		sacct.Command(now),
		sstat.Command(),
		seff.Command(now),
		sprio.Command(),
		sshare.Command(),
		sacctmgr.Command(now),
		sreport.Command(now),
		sdiag.Command(now),
		scrontab.Command(),
		runcmd.Broadcast(),
		runcmd.Sattach(),
		slurmcmd.SlurmLinks(),
		jobcomp.Command(),
		jobcomp.HookCommand(),
		imagecmd.Enroot(daemoncmd.LoadContainerSettings),

		command.Completion(),
		command.Complete(),
		versioncmd.Version(),
		command.Help(),
	})
}
