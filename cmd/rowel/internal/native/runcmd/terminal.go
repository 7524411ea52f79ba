package runcmd

import (
	"fmt"
	"os"
	"os/signal"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// checkTerminal refuses --pty beside an option for the same streams. Without a terminal the step runs without --pty, as in
// Slurm: a pseudo-terminal would never pass on the end of the input.
func checkTerminal(c *cli.Context, r *batch.Request) error {
	if !r.Terminal {
		return nil
	}
	for _, option := range []string{"error", "input", "output"} {
		if c.String(option) != "" {
			return fmt.Errorf("--%s is incompatible with --pty: remove one of them", option)
		}
	}
	if r.Terminal = term.IsTerminal(int(os.Stdin.Fd())); !r.Terminal {
		fmt.Fprintln(c.App.ErrWriter, "srun: error: Not using a pseudo-terminal, disregarding --pty option")
	}
	return nil
}

// attachTerminal puts the terminal in raw mode and forwards its size changes to a step.
func attachTerminal(call *step.Call) (restore func()) {
	call.Terminal = &wire.WindowSize{Rows: 24, Columns: 80}
	stdin := int(os.Stdin.Fd())
	before, err := term.MakeRaw(stdin)
	if err != nil {
		return func() {}
	}
	call.Terminal = windowSize(stdin)
	sizes, changed, done := make(chan *wire.WindowSize), make(chan os.Signal, 1), make(chan struct{})
	call.Resized = sizes
	signal.Notify(changed, unix.SIGWINCH)
	go func() {
		for {
			select {
			case <-changed:
			case <-done:
				return
			}
			select {
			case sizes <- windowSize(stdin):
			case <-done:
				return
			}
		}
	}()
	return func() {
		signal.Stop(changed)
		close(done)
		_ = term.Restore(stdin, before)
	}
}

func windowSize(terminal int) *wire.WindowSize {
	columns, rows, err := term.GetSize(terminal)
	if err != nil {
		columns, rows = 80, 24
	}
	return &wire.WindowSize{Rows: uint32(rows), Columns: uint32(columns)}
}

// checkDisplay fails before a job waits in the queue if a command line has --x11 and no display.
func checkDisplay(line *cli.Context) error {
	if !line.IsSet("x11") {
		return nil
	}
	if err := step.CheckDisplay(); err != nil {
		return core.Errorf(core.Invalid, "--x11: %w", err)
	}
	return nil
}
