package authcmd

import (
	"errors"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
)

// Logout returns the command "rowel logout".
func Logout() *cli.Command {
	return &cli.Command{
		Name:     "logout",
		Category: command.CategoryCluster,
		Usage:    "delete the saved credentials",
		Description: command.Manual(`Deletes the file that "rowel login" wrote. The token or `+
			"certificate stays valid.", "rowel logout", command.ExitDone, command.ExitUsage),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error {
			if err := os.Remove(remote.LoginPath()); err != nil && !errors.Is(err, os.ErrNotExist) {
				return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
			}
			return nil
		},
	}
}
