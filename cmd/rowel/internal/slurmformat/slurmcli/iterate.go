package slurmcli

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
)

// Iterate calls list once or, with --iterate, at that interval until the command is interrupted.
func Iterate(c *cli.Context, now command.Clock, list func(*cli.Context, time.Time) error) error {
	for {
		if err := list(c, now()); err != nil || c.Uint("iterate") == 0 {
			return err
		}
		select {
		case <-c.Context.Done():
			return nil
		case <-time.After(time.Duration(c.Uint("iterate")) * time.Second):
		}
		fmt.Fprintln(c.App.Writer)
	}
}
