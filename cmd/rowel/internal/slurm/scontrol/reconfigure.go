package scontrol

import (
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core/api/client"
)

// reconfigure has the leader read its configuration file again, and applies slurm.conf if the controllers name one.
func reconfigure(s *session, args []string) error {
	if len(args) > 0 {
		return usagef("too many arguments for reconfigure")
	}
	return s.connect(func(to *client.Client, _ string) error {
		notes, err := to.Reload(s.ctx())
		command.WarnAll(s.App.ErrWriter, notes)
		return err
	})
}
