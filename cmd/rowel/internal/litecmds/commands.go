// Package litecmds lists the commands of rowel-lite. They start often, so both programs construct only those that a
// command line needs.
package litecmds

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/clustercmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/jobcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/runcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/versioncmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacct"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scancel"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scrontab"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sdiag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/seff"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sinfo"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sprio"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/squeue"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sreport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sshare"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sstat"
	"github.com/rowelhq/rowel/core"
)

// Set constructs the commands.
type Set struct {
	Now        command.Clock
	FormatSpec func(*core.ClusterSpec) []byte // see [scontrol.Command]

	ContainerExec runcmd.ContainerExec // see [runcmd.Contain]
}

// entry is a command that is not constructed yet.
type entry struct {
	name, alias string
	build       func() *cli.Command
}

func (s Set) timed(build func(command.Clock) *cli.Command) func() *cli.Command {
	return func() *cli.Command { return build(s.Now) }
}

func (s Set) entries() []entry {
	return []entry{
		{"submit", "sbatch", s.timed(runcmd.Submit)},
		{"run", "srun", s.timed(runcmd.Run)},
		{"alloc", "salloc", s.timed(runcmd.Alloc)},
		{"queue", "", s.timed(jobcmd.Queue)},
		{"job", "", s.timed(jobcmd.Job)},
		{"cancel", "", jobcmd.Cancel},
		{"logs", "", runcmd.Logs},
		{"wait", "", s.timed(runcmd.Wait)},
		{"nodes", "", clustercmd.Nodes},

		{"shim", "", runcmd.Shim},
		{"host", "", runcmd.Host},
		{"contain", "", func() *cli.Command { return runcmd.Contain(s.ContainerExec) }},
		{"task", "", runcmd.Task},
		{"receive-file", "", runcmd.ReceiveFile},

		{"squeue", "", s.timed(squeue.Command)},
		{"scontrol", "", func() *cli.Command { return scontrol.Command(s.Now, s.FormatSpec) }},
		{"scancel", "", scancel.Command},
		{"sinfo", "", s.timed(sinfo.Command)},
		{"sacct", "", s.timed(sacct.Command)},
		{"sstat", "", sstat.Command},
		{"seff", "", s.timed(seff.Command)},
		{"sprio", "", sprio.Command},
		{"sshare", "", sshare.Command},
		{"sacctmgr", "", s.timed(sacctmgr.Command)},
		{"sreport", "", s.timed(sreport.Command)},
		{"sdiag", "", s.timed(sdiag.Command)},
		{"scrontab", "", scrontab.Command},
		{"sbcast", "", runcmd.Broadcast},
		{"sattach", "", runcmd.Sattach},

		{"version", "", versioncmd.Version},
	}
}

// ofScontrol returns the commands that scontrol runs to make a change.
func (s Set) ofScontrol() []*cli.Command {
	return []*cli.Command{
		jobcmd.Hold(), jobcmd.Release(), jobcmd.Requeue(), jobcmd.Suspend(), jobcmd.Resume(), jobcmd.Update(s.Now),
		clustercmd.Node(s.Now), clustercmd.Partition(),
	}
}

// All returns every command of rowel-lite.
func (s Set) All() []*cli.Command {
	commands := s.ofScontrol()
	for _, e := range s.entries() {
		commands = append(commands, e.build())
	}
	return append(commands, command.Help())
}

// For returns the commands that the words after the program name need, or nil if the first word does not tell.
func (s Set) For(words []string) []*cli.Command {
	if len(words) == 0 || words[0] == "" {
		return nil
	}
	for _, e := range s.entries() {
		if words[0] != e.name && words[0] != e.alias {
			continue
		}
		preload(e.name)
		if e.name == "scontrol" && (len(words) < 2 || !slices.Contains([]string{"show", "ping"}, words[1])) {
			return append(s.ofScontrol(), e.build())
		}
		return []*cli.Command{e.build()}
	}
	return nil
}
