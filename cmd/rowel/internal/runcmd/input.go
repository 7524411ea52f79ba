package runcmd

import (
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

// feeds reports whether a job of one task has to be tied to this process because it may read what that is given: a file or a
// pipe, or a terminal if --input asks for it. Otherwise the job can be left to itself.
func feeds(c *cli.Context, input batch.Input, spec *core.JobSpec) bool {
	stdin, isFile := c.App.Reader.(*os.File)
	if !isFile || input.None || input.File != "" || spec.Output != "" || spec.Error != "" {
		return false
	}
	info, err := stdin.Stat()
	return err == nil && (c.IsSet("input") || !view.IsTerminal(stdin) && !isNullDevice(info))
}

// isNullDevice compares device numbers: a container's /dev/null is another file than its host's.
func isNullDevice(info os.FileInfo) bool {
	var null syscall.Stat_t
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && info.Mode()&os.ModeCharDevice != 0 && syscall.Stat(os.DevNull, &null) == nil && stat.Rdev == null.Rdev
}

// checkReader refuses a task that there will not be.
func checkReader(c *cli.Context, input batch.Input, tasks uint32) error {
	if input.Reader != nil && *input.Reader >= tasks {
		return command.UsageErrorf("%s: --input: there is no task %d, they are numbered from 0 to %d", command.Name(c), *input.Reader, tasks-1)
	}
	return nil
}

// openInput returns what the tasks of a step are to read: the file that --input names, as this process finds it, or what this
// process is given.
func openInput(c *cli.Context, input batch.Input, spec *core.JobSpec) (io.ReadCloser, error) {
	if err := checkReader(c, input, spec.Tasks); err != nil {
		return nil, err
	}
	path := input.File
	switch {
	case input.None:
		path = os.DevNull
	case path == "":
		return io.NopCloser(c.App.Reader), nil
	case !filepath.IsAbs(path):
		path = spec.WorkDir + "/" + path // not cleaned: a/../b may cross a link
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "standard input: %w", err)
	}
	return file, nil
}
