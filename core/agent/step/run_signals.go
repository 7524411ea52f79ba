package step

import (
	"os"
	"slices"
	"syscall"
	"time"
)

// A second SIGINT within abortWindow kills the tasks. One within duplicateWindow is no second key press: timeout(1)
// signals both its command and its process group.
const (
	abortWindow     = time.Second
	duplicateWindow = 20 * time.Millisecond
)

func (c *Call) ignores(signal os.Signal) bool {
	return slices.Contains(c.options().IgnoredSignals, signal)
}

// forward handles a signal that srun has received.
func (r *run) forward(signal os.Signal, now time.Time) {
	switch number, ok := signal.(syscall.Signal); {
	case !ok || r.call.ignores(signal):
	case number == syscall.SIGINT && r.call.Options != nil:
		r.interrupt(now)
	default:
		r.signal(number, 0)
	}
}

func (r *run) interrupt(now time.Time) {
	options, since := r.call.Options, now.Sub(r.interruptedAt)
	if since < duplicateWindow {
		return
	}
	switch r.interruptedAt = now; {
	case since <= abortWindow:
		r.print("srun: forcing job termination")
		r.cancel(syscall.SIGKILL, "")
	case options.QuitOnInterrupt:
		r.stop(0, "interrupted (--quit-on-interrupt)", nil)
	default:
		if !options.Quiet && !options.QuietInterrupt {
			r.print("srun: interrupt (one more within 1 sec to abort)")
		}
		r.signal(syscall.SIGINT, 0)
	}
}
