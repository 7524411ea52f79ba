package daemoncmd

import (
	"errors"
	"flag"
	"runtime"
	"testing"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

func TestSignalAtTheEndOfLoadingStopsTheDaemon(t *testing.T) {
	c := cli.NewContext(&cli.App{}, flag.NewFlagSet("controller", flag.ContinueOnError), nil)
	// A signal to the own thread is handled before the call returns.
	terminate := func(*config.Config) error {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		return unix.Tgkill(unix.Getpid(), unix.Gettid(), unix.SIGTERM)
	}
	for round := range 100 {
		_, err := loadDaemonConfig(t.Context(), c, terminate)
		exit, isExit := errors.AsType[*command.ExitError](err)
		if !isExit || exit.Code != core.ExitOK {
			t.Fatalf("round %d: the error is %v, want an exit with code 0", round, err)
		}
	}
}
