package shim

import (
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/spawn"
)

// While a Go program does anything, a thread of its runtime looks every 20 microseconds whether something needs
// help. In a shim, which works for a moment several times a job, that was a quarter of all it did. The kernel may
// let the threads of shims sleep longer than they ask for: a process has that from the thread that starts it.
const (
	shimSlack  = 2_000_000 // nanoseconds
	usualSlack = spawn.UsualSlack
)

// withSlack calls fork, which must start a process from the goroutine that it is called in.
func withSlack(nanoseconds uintptr, fork func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, nanoseconds, 0, 0, 0) // it only saves time
	defer func() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, usualSlack, 0, 0, 0) }()
	return fork()
}
