package daemoncmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pmix"
)

// PMIxHelper returns the command "rowel pmix-helper".
func PMIxHelper() *cli.Command {
	return &cli.Command{
		Name:      "pmix-helper",
		Category:  command.CategoryDaemons,
		Usage:     "build and install the PMIx helper for Open MPI",
		ArgsUsage: "[DIR]",
		Description: command.Manual(`Compiles rowel-pmix into DIR (default: the directory of rowel) and prints its path. srun needs this
helper on every node to start Open MPI programs. Requires cc and the development files of libpmix 2.2 or later;
PKG_CONFIG_PATH selects a libpmix. See docs/mpi.md.`,
			"rowel pmix-helper .", command.ExitDone, "1 the compiler failed", command.ExitUsage,
			"69 cc or libpmix is missing", command.ExitCannotCreate),
		Before: command.Args(0, 1),
		Action: buildPMIxHelper,
	}
}

func buildPMIxHelper(c *cli.Context) error {
	dir := c.Args().First()
	if dir == "" {
		self, err := os.Executable()
		if err != nil {
			return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
		}
		dir = filepath.Dir(self)
	}
	ctx, stop := command.SignalContext(c.Context)
	defer stop()
	path := filepath.Join(dir, pmix.Program)
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		err = pmix.Build(ctx, os.Environ(), path)
	}
	code := core.ExitFailure
	switch {
	case err == nil:
		_, err = fmt.Fprintln(c.App.Writer, path)
		return err
	case errors.Is(err, pmix.ErrNoToolchain):
		code = core.ExitUnavailable
	case errors.As(err, new(*os.PathError)), errors.As(err, new(*os.LinkError)):
		code = core.ExitCannotOpen
	}
	return &command.ExitError{Code: code, Err: fmt.Errorf("build %s: %w", path, err)}
}
