package spawn

import "golang.org/x/sys/unix"

// shareFlags make a vfork: the child shares the memory, and the calling thread waits until the child has executed its program
// or exited. That saves copying the page tables and the page faults after it, which take longer than a short task.
const shareFlags = unix.CLONE_VM | unix.CLONE_VFORK

// clone is the system call clone or clone3.
func clone(number, a, b uintptr) (pid, errno uintptr)
