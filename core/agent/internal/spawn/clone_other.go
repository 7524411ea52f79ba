//go:build !amd64

package spawn

import "syscall"

// shareFlags make a fork.
const shareFlags = 0

// clone is the system call clone or clone3.
//
//go:nosplit
//go:norace
func clone(number, a, b uintptr) (pid, errno uintptr) {
	pid, _, failure := syscall.RawSyscall6(number, a, b, 0, 0, 0, 0)
	return pid, uintptr(failure)
}
