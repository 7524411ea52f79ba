package daemoncmd

import (
	"fmt"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// linkCommands fills the directory that comes first in the PATH of a daemon's hooks, commands and mail program.
func linkCommands(c *config.Config, dir string) error {
	hooks := c.Hooks.Prolog + c.Hooks.Epilog + c.Hooks.TaskProlog + c.Hooks.TaskEpilog
	if hooks == "" && c.Mail.Program == "" && len(c.Commands) == 0 {
		return nil
	}
	if err := slurmcmd.LinkAll(dir); err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("link Slurm's commands for hooks: %w", err)}
	}
	return nil
}
