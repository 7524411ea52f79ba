package runcmd

import (
	"os"
	"os/signal"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// lendTerminal gives a step this process's terminal: every key goes to its task, and what that
// prints comes here. Without a terminal the task still has one of its own, of the usual size.
func lendTerminal(call *step.Call) (giveBack func()) {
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
