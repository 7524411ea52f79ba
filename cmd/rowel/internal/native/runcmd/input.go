package runcmd

import (
	"os"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// forwardsStdin reports whether a single-task job needs this process's standard input: a file, a pipe, or a terminal
// with --input. Such a job cannot be detached.
func forwardsStdin(c *cli.Context, input batch.Input, spec *core.JobSpec) bool {
	stdin, isFile := c.App.Reader.(*os.File)
	if !isFile || input.None || input.File != "" || spec.Output != "" || spec.Error != "" {
		return false
	}
	info, err := stdin.Stat()
	return err == nil && (c.IsSet("input") || !view.IsTerminal(stdin) && !isNullDevice(info))
}

// isNullDevice compares device numbers, because a container's /dev/null is a different file from the host's.
func isNullDevice(info os.FileInfo) bool {
	var null syscall.Stat_t
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && info.Mode()&os.ModeCharDevice != 0 && syscall.Stat(os.DevNull, &null) == nil && stat.Rdev == null.Rdev
}

// checkInputTask rejects an --input task number that is out of range.
func checkInputTask(c *cli.Context, input batch.Input, tasks uint32) error {
	if input.Reader != nil && *input.Reader >= tasks {
		return command.UsageErrorf("%s: --input: invalid task %d: ranks are from 0 to %d", command.Name(c),
			*input.Reader, tasks-1)
	}
	return nil
}
