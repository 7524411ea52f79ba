package spawn

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// child is the system calls that a forked process makes, the last of which is its exec. It has one thread of the Go
// runtime and may share the parent's memory, so it must not allocate, grow its stack or write pointers.
type child struct {
	calls   []call
	memory  []unsafe.Pointer   // that the calls refer to; it keeps that alive and on the heap
	pids    []*[pidDigits]byte // within the environment
	failure uintptr            // the descriptor that gets report
	report  [2]uint32          // the index of the call that failed, and its errno
	pid     *int32             // see Command.PID

	into   cloneArguments // for clone3; no flags: the child starts in this process's cgroup
	opened []int          // descriptors for the calls, which the parent closes
}

// cloneArguments is the kernel's struct clone_args.
type cloneArguments struct {
	flags, _, _, _, exitSignal, _, _, _, _, _, cgroup uint64
}

// The parent waits in vfork for as long as the child's chdir or exec hangs. These two tell the runtime of that, so that
// other goroutines and the garbage collector go on. The runtime keeps them linkable, for gVisor.

//go:linkname entersyscall runtime.entersyscall
func entersyscall()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

type call struct {
	number, a, b, c, d uintptr
	purpose            string // for the error; empty: a failure is harmless
	newFailure         bool   // after it, b is the descriptor for the report
	searching          bool   // it is harmless if the file is missing or not executable
}

const (
	maskBytes  = 8 // of the kernel's signal mask
	lastSignal = 64
)

func (c *child) add(purpose string, number uintptr, arguments ...uintptr) {
	var all [4]uintptr
	copy(all[:], arguments)
	c.calls = append(c.calls, call{number: number, a: all[0], b: all[1], c: all[2], d: all[3], purpose: purpose})
}

// address returns a pointer as the argument of a call.
func address[T any](c *child, p *T) uintptr {
	c.memory = append(c.memory, unsafe.Pointer(p))
	return uintptr(unsafe.Pointer(p))
}

// fork returns only in the parent, whose thread must be locked. Signals are blocked around it, so that no handler of Go's
// runs in the child.
func (c *child) fork() (pid uintptr, errno syscall.Errno) {
	var all, saved unix.Sigset_t
	for i := range all.Val {
		all.Val[i] = ^all.Val[i]
	}
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &all, &saved)
	pid, errno = c.split()
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &saved, nil)
	return pid, errno
}

// split creates the child, which may share this stack until its exec. The garbage collector reads this frame meanwhile, so the
// child leaves it at once.
//
//go:noinline
//go:nosplit
//go:norace
func (c *child) split() (uintptr, syscall.Errno) {
	number, a, b := uintptr(unix.SYS_CLONE), uintptr(shareFlags|unix.SIGCHLD), uintptr(0)
	if c.into.flags != 0 {
		number, a, b = unix.SYS_CLONE3, uintptr(unsafe.Pointer(&c.into)), unsafe.Sizeof(c.into)
	}
	entersyscall()
	pid, failure := clone(number, a, b)
	if pid == 0 && failure == 0 {
		c.run()
	}
	exitsyscall()
	return pid, syscall.Errno(failure)
}

// run is the child, and does not return.
//
//go:noinline
//go:nosplit
//go:norace
func (c *child) run() {
	pid, _, _ := syscall.RawSyscall6(unix.SYS_GETPID, 0, 0, 0, 0, 0, 0)
	if c.pid != nil {
		*c.pid = int32(pid)
	}
	c.writePID(pid)
	for i := range c.calls {
		call := &c.calls[i]
		_, _, errno := syscall.RawSyscall6(call.number, call.a, call.b, call.c, call.d, 0, 0)
		if call.searching && (errno == unix.ENOENT || errno == unix.ENOTDIR || errno == unix.EACCES) {
			continue
		}
		if errno != 0 && call.purpose != "" {
			c.report[0], c.report[1] = uint32(i), uint32(errno)
			break
		}
		if call.newFailure {
			c.failure = call.b
		}
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_WRITE, c.failure, uintptr(unsafe.Pointer(&c.report)), unsafe.Sizeof(c.report), 0, 0, 0)
	for {
		_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 127, 0, 0, 0, 0, 0)
	}
}

//go:nosplit
//go:norace
func (c *child) writePID(pid uintptr) {
	var digits uint
	for rest := pid; rest > 0; rest /= 10 {
		digits++
	}
	for _, text := range c.pids {
		for i, rest := digits-1, pid; i < pidDigits; i, rest = i-1, rest/10 { // until i wraps around
			text[i] = byte('0' + rest%10)
		}
	}
}
