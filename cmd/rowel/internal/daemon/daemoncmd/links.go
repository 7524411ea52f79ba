package daemoncmd

import (
	"fmt"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/slurmcmd"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// linkCommands fills the directory that comes first in the PATH of a daemon's hooks, commands and mail program, and of
// jobs that were imported from Slurm. A daemon without such programs also starts if that fails, as on a full disk.
func linkCommands(c *config.Config, dir string) error {
	err := slurmcmd.LinkAll(dir)
	hooks := c.Hooks.Prolog + c.Hooks.Epilog + c.Hooks.TaskProlog + c.Hooks.TaskEpilog
	if err == nil || hooks == "" && c.Mail.Program == "" && len(c.Commands) == 0 {
		return nil
	}
	return &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("link Slurm's commands for hooks: %w", err)}
}
