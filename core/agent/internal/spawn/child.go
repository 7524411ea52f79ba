package spawn

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// child is what a forked process needs until its exec. The fork copies one thread of the Go runtime, so the functions in
// this file must not allocate, grow the stack, write pointers or call anything but raw system calls.
type child struct {
	path, dir  *byte
	argv, envp []*byte
	pids       []*[pidDigits]byte // within envp
	files      []uintptr
	failure    uintptr // a pipe
	spare      uintptr // above all of these descriptors
	terminal   bool

	cpus, memoryNodes []uintptr
	memoryMode        uintptr
	umask             int
	limits            []limit

	// Scratch space, which keeps the stack frames small.
	mask, saved   uint64
	defaultAction [8]uint64 // a struct sigaction of zeros
	report        [2]uint32
}

type limit struct {
	resource uintptr
	value    unix.Rlimit
}

type stage uint32

const (
	stageSession stage = iota
	stageFiles
	stageDirectory
	stageCPUs
	stageMemory
	stageLimits
	stageExec
)

var stageNames = map[stage]string{
	stageSession: "start a session", stageFiles: "set up standard streams", stageDirectory: "enter the working directory",
	stageCPUs: "bind to CPUs", stageMemory: "bind to NUMA nodes", stageLimits: "set resource limits",
}

const (
	maskBytes  = 8
	lastSignal = 64
)

// fork returns only in the parent. Signals are blocked around it, so that no handler of Go's runs in the child.
//
//go:nosplit
//go:norace
func (c *child) fork() (pid uintptr, errno syscall.Errno) {
	c.mask = ^uint64(0)
	_ = call(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&c.mask)), uintptr(unsafe.Pointer(&c.saved)), maskBytes)
	pid, _, errno = syscall.RawSyscall6(unix.SYS_CLONE, uintptr(unix.SIGCHLD), 0, 0, 0, 0, 0)
	if pid != 0 || errno != 0 {
		_ = call(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&c.saved)), 0, maskBytes)
		return pid, errno
	}
	failed, errno := c.exec()
	c.report[0], c.report[1] = uint32(failed), uint32(errno)
	_ = call(unix.SYS_WRITE, c.failure, uintptr(unsafe.Pointer(&c.report)), unsafe.Sizeof(c.report), 0)
	for {
		_ = call(unix.SYS_EXIT_GROUP, 127, 0, 0, 0)
	}
}

// exec sets the process up and executes the program. It returns only if that fails.
//
//go:nosplit
//go:norace
func (c *child) exec() (stage, syscall.Errno) {
	if errno := call(unix.SYS_SETSID, 0, 0, 0, 0); errno != 0 {
		return stageSession, errno
	}
	if errno := c.arrangeFiles(); errno != 0 {
		return stageFiles, errno
	}
	if c.dir != nil {
		if errno := call(unix.SYS_CHDIR, uintptr(unsafe.Pointer(c.dir)), 0, 0, 0); errno != 0 {
			return stageDirectory, errno
		}
	}
	if c.cpus != nil {
		size := uintptr(len(c.cpus) * wordBits / 8)
		if errno := call(unix.SYS_SCHED_SETAFFINITY, 0, size, uintptr(unsafe.Pointer(unsafe.SliceData(c.cpus))), 0); errno != 0 {
			return stageCPUs, errno
		}
	}
	if c.memoryMode != 0 {
		nodes := uintptr(unsafe.Pointer(unsafe.SliceData(c.memoryNodes)))
		if errno := call(unix.SYS_SET_MEMPOLICY, c.memoryMode, nodes, uintptr(len(c.memoryNodes)*wordBits), 0); errno != 0 {
			return stageMemory, errno
		}
	}
	for i := range c.limits {
		if errno := call(unix.SYS_PRLIMIT64, 0, c.limits[i].resource, uintptr(unsafe.Pointer(&c.limits[i].value)), 0); errno != 0 {
			return stageLimits, errno
		}
	}
	if c.umask >= 0 {
		_ = call(unix.SYS_UMASK, uintptr(c.umask), 0, 0, 0)
	}
	c.writePID()
	for signal := uintptr(1); signal <= lastSignal; signal++ {
		_ = call(unix.SYS_RT_SIGACTION, signal, uintptr(unsafe.Pointer(&c.defaultAction)), 0, maskBytes)
	}
	c.mask = 0
	_ = call(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&c.mask)), 0, maskBytes)
	return stageExec, call(unix.SYS_EXECVE, uintptr(unsafe.Pointer(c.path)),
		uintptr(unsafe.Pointer(unsafe.SliceData(c.argv))), uintptr(unsafe.Pointer(unsafe.SliceData(c.envp))), 0)
}

// arrangeFiles gives the files their numbers, by way of spare ones so that none overwrites another.
//
//go:nosplit
//go:norace
func (c *child) arrangeFiles() syscall.Errno {
	if errno := call(unix.SYS_DUP3, c.failure, c.spare, unix.O_CLOEXEC, 0); errno != 0 {
		return errno
	}
	c.failure = c.spare
	for i, fd := range c.files {
		if errno := call(unix.SYS_DUP3, fd, c.spare+1+uintptr(i), unix.O_CLOEXEC, 0); errno != 0 {
			return errno
		}
	}
	for i := range c.files {
		if errno := call(unix.SYS_DUP3, c.spare+1+uintptr(i), uintptr(i), 0, 0); errno != 0 {
			return errno
		}
	}
	if c.terminal {
		return call(unix.SYS_IOCTL, 0, unix.TIOCSCTTY, 0, 0)
	}
	return 0
}

//go:nosplit
//go:norace
func (c *child) writePID() {
	pid, _, _ := syscall.RawSyscall6(unix.SYS_GETPID, 0, 0, 0, 0, 0, 0)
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

// call makes a system call. Its pointer arguments point into the child, which is on the heap and in use.
//
//go:nosplit
//go:norace
func call(number, a, b, c, d uintptr) syscall.Errno {
	_, _, errno := syscall.RawSyscall6(number, a, b, c, d, 0, 0)
	return errno
}
