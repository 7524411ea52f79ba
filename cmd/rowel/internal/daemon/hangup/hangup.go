// Package hangup keeps the SIGHUP of a reload from ending a daemon that is starting or stopping.
//
// Most of a daemon's start is the initialization of libraries, so this package catches the signal in init. It runs before
// those libraries only while it imports no more than os/signal does: see package redirect.
package hangup

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// Signals holds a SIGHUP until it is handled.
type Signals chan os.Signal

// early is nil unless the process was started as a daemon. Only init sets it.
var early Signals

func init() {
	if isDaemon(os.Args) {
		early = Catch()
	}
}

// isDaemon is false for a link such as srun, whose first argument is a user's program.
func isDaemon(words []string) bool {
	const name = "/rowel"
	if len(words) < 2 {
		return false
	}
	path := "/" + words[0]
	isRowel := len(path) >= len(name) && path[len(path)-len(name):] == name
	return isRowel && (words[1] == "agent" || words[1] == "controller" || words[1] == "web")
}

// Catch keeps SIGHUP from ending the process until its exit. A daemon calls it once, and also gets a signal from before the call.
func Catch() Signals {
	if early != nil {
		return early
	}
	caught := make(Signals, 1)
	signal.Notify(caught, syscall.SIGHUP)
	return caught
}

// Handle calls do for each SIGHUP, in a goroutine that ends when ctx is done.
func (s Signals) Handle(ctx context.Context, do func()) {
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-s:
				do()
			}
		}
	}()
}
