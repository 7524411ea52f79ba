package backupcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
)

// extensions are those of the files in each command's examples.
var extensions = map[string]string{"backup": ".backup", "snapshot": ".snap"}

// Backup returns the command "rowel backup".
func Backup() *cli.Command {
	backup := backupCommand("backup", "back up and restore the cluster with its job history",
		`with the job history, its steps and its stored scripts`)
	backup.Subcommands = append(backup.Subcommands, keygenCommand(), takeOverCommand())
	return backup
}

func backupCommand(kind, usage, history string) *cli.Command {
	return &cli.Command{
		Name: kind, Category: command.CategoryCluster, Usage: usage,
		Subcommands: []*cli.Command{saveCommand(kind, history), snapshotInspectCommand(kind), snapshotRestoreCommand(kind)},
	}
}
