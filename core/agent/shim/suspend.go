package shim

import (
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// stopPasses bounds how often the processes of a job are looked for that were born while
// others were stopped. One whose parent stands still has no more children.
const stopPasses = 10

// is reports whether the job is a certain attempt.
func (j *job) is(id uint64, attempt uint32) bool {
	return j.attempt == spool.Attempt{Job: core.JobID(id), Number: attempt}
}

// suspend stops the job's processes and its time, or lets both run on.
func (j *job) suspend(suspended bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if suspended == j.suspended {
		return
	}
	j.suspended = suspended
	if j.steps != nil {
		j.steps.Suspend(suspended)
	}
	j.clock.setSuspended(suspended)
	if j.process != nil {
		j.halt()
	}
}

// halt makes the job's processes do what suspended says; the caller holds mu. One that was told
// to end is let run to its end.
func (j *job) halt() {
	if !j.suspended || j.stopped != nil {
		j.process.members.signalAll(j.process.pid, unix.SIGCONT)
		j.sessions.Signal(unix.SIGCONT)
		return
	}
	known := 0
	for range stopPasses {
		found := j.process.members.signalAll(j.process.pid, unix.SIGSTOP) + j.sessions.Signal(unix.SIGSTOP)
		if found == known {
			return
		}
		known = found
	}
}
