// Package cputime reads the CPU time of threads and processes, which tells slow work from work that hangs.
package cputime

import (
	"time"

	"golang.org/x/sys/unix"
)

// Thread returns the CPU time of a thread of this process, or 0 if it has ended.
func Thread(id int) time.Duration {
	const perThreadSchedulerClock = 6 // as in pthread_getcpuclockid(3)
	return read(id, perThreadSchedulerClock)
}

// Process returns the CPU time of a process, or 0 if it has ended.
func Process(pid int) time.Duration {
	const schedulerClock = 2 // as in clock_getcpuclockid(3)
	return read(pid, schedulerClock)
}

func read(id, clock int) time.Duration {
	var used unix.Timespec
	if unix.ClockGettime(int32(^id<<3|clock), &used) != nil {
		return 0
	}
	return time.Duration(used.Nano())
}
