//go:build !amd64

package spawn

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// clone is fork(2).
//
//go:nosplit
//go:norace
func clone() (pid, errno uintptr) {
	pid, _, failure := syscall.RawSyscall6(unix.SYS_CLONE, uintptr(unix.SIGCHLD), 0, 0, 0, 0, 0)
	return pid, uintptr(failure)
}
