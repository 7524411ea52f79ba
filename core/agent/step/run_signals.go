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
	case number == syscall.SIGTERM:
		r.signal(number, 0)
		r.killAfterWait()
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
	case options.QuietInterrupt: // as in Slurm, --disable-status passes the signal on
		r.signal(syscall.SIGINT, 0)
	case !options.Quiet:
		r.print("srun: interrupt (one more within 1 sec to abort)")
		r.printTaskStates()
	}
}

// killAfterWait kills the tasks that outlive the kill wait, so that timeout(1) and kill(1) end a step.
func (r *run) killAfterWait() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.afterTerm == nil {
		why := fmt.Sprintf("its tasks still run %v after SIGTERM", r.killWait())
		r.afterTerm = time.AfterFunc(r.killWait(), func() { r.stop(syscall.SIGKILL, why, nil) })
	}
}

// printTaskStates lists the tasks that run, and those that have exited.
func (r *run) printTaskStates() {
	r.mu.Lock()
	defer r.mu.Unlock()
	exited := slices.Sorted(slices.Values(r.exited))
	total := r.left + uint32(len(exited))
	running := slices.DeleteFunc(sequence(0, total), func(rank uint32) bool {
		_, found := slices.BinarySearch(exited, rank)
		return found
	})
	if len(running) > 0 {
		r.print("srun: StepId=%s %s: running", r.name(), taskList(running))
	}
	if len(exited) > 0 {
		r.print("srun: StepId=%s %s: exited", r.name(), taskList(exited))
	}
}
