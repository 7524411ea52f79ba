package runcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
)

// checkInputTask rejects an --input task number that is out of range.
func checkInputTask(c *cli.Context, input batch.Input, tasks uint32) error {
	if input.Reader != nil && *input.Reader >= tasks {
		return command.UsageErrorf("%s: --input: invalid task %d: ranks are from 0 to %d", command.Name(c),
			*input.Reader, tasks-1)
	}
	return nil
}
