package step

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// A second SIGINT within abortWindow kills the tasks. Under timeout(1), one within duplicateWindow is no second request:
// that program signals both its command and its process group.
const (
	abortWindow     = time.Second
	duplicateWindow = 200 * time.Millisecond
)

func runsUnderTimeout() bool {
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", os.Getppid()))
	return string(name) == "timeout\n"
}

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
	if since < duplicateWindow && runsUnderTimeout() {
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
