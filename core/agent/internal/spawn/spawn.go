// Package spawn starts the tasks of job steps. os/exec cannot do what Slurm does between fork and exec: put the task's
// own PID in its environment, and set its CPU affinity, memory policy, umask and resource limits. A helper program for
// that would cost a second exec for each task.
package spawn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Command describes a process. It starts in a session of its own, with default signal handling.
type Command struct {
	Path      string
	Args, Env []string
	Dir       string     // empty: the caller's
	Files     []*os.File // its descriptors from 0; the caller closes them
	Terminal  bool       // descriptor 0 becomes its controlling terminal

	PIDVariables []string // names of further variables, which get its PID

	CPUs        []int // its affinity; nil: the caller's
	MemoryMode  int   // for set_mempolicy(2); 0: the caller's
	MemoryNodes []int
	Umask       *int           // nil: the caller's
	Limits      map[int]uint64 // soft limits by RLIMIT_ number, capped at the hard ones
}

// Process is a child that may not have executed its program yet. The caller must wait for it.
type Process struct {
	PID     int
	path    string
	failure *os.File // the child writes a stage and an errno here
}

// pidDigits is the room for a PID and its terminating NUL.
const pidDigits = 11

// Start forks a process and returns without waiting for its exec.
func Start(c *Command) (*Process, error) {
	child, err := prepare(c)
	if err != nil {
		return nil, err
	}
	var pipe [2]int
	if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC); err != nil {
		return nil, os.NewSyscallError("pipe", err)
	}
	child.failure = uintptr(pipe[1])
	child.spare = max(child.failure, slices.Max(append([]uintptr{uintptr(len(c.Files))}, child.files...))) + 1
	runtime.LockOSThread()
	syscall.ForkLock.Lock()
	pid, errno := child.fork()
	syscall.ForkLock.Unlock()
	runtime.UnlockOSThread()
	runtime.KeepAlive(c.Files)
	_ = unix.Close(pipe[1])
	if errno != 0 {
		_ = unix.Close(pipe[0])
		return nil, os.NewSyscallError("fork", errno)
	}
	return &Process{PID: int(pid), path: c.Path, failure: os.NewFile(uintptr(pipe[0]), "exec status")}, nil
}

// Executed waits until the process has executed its program, or returns why it could not. It is called once. An error
// of exec itself is an *os.PathError.
func (p *Process) Executed() error {
	defer p.failure.Close()
	var report [8]byte
	if _, err := io.ReadFull(p.failure, report[:]); errors.Is(err, io.EOF) {
		return nil
	} else if err != nil {
		return err
	}
	failed, errno := stage(binary.NativeEndian.Uint32(report[:])), syscall.Errno(binary.NativeEndian.Uint32(report[4:]))
	if failed == stageExec {
		return &os.PathError{Op: "exec", Path: p.path, Err: errno}
	}
	return fmt.Errorf("%s: %w", stageNames[failed], errno)
}

// prepare allocates all that the child needs.
func prepare(c *Command) (*child, error) {
	if slices.ContainsFunc(slices.Concat(c.Args, c.Env, []string{c.Path, c.Dir}), hasNUL) {
		return nil, errors.New("the command or its environment contains a NUL byte")
	}
	child := &child{
		path: cString(c.Path), terminal: c.Terminal, umask: -1,
		cpus: bitmap(c.CPUs), memoryMode: uintptr(c.MemoryMode), memoryNodes: bitmap(c.MemoryNodes),
	}
	for _, arg := range c.Args {
		child.argv = append(child.argv, cString(arg))
	}
	for _, variable := range c.Env {
		child.envp = append(child.envp, cString(variable))
	}
	for _, name := range c.PIDVariables {
		entry := append([]byte(name+"="), make([]byte, pidDigits)...)
		child.envp, child.pids = append(child.envp, &entry[0]), append(child.pids, (*[pidDigits]byte)(entry[len(name)+1:]))
	}
	child.argv, child.envp = append(child.argv, nil), append(child.envp, nil)
	if c.Dir != "" {
		child.dir = cString(c.Dir)
	}
	if c.Umask != nil {
		child.umask = *c.Umask
	}
	for _, file := range c.Files {
		child.files = append(child.files, file.Fd())
	}
	child.limits = []limit{{unix.RLIMIT_NOFILE, FileLimit()}}
	for resource, soft := range c.Limits {
		var now unix.Rlimit
		if err := unix.Getrlimit(resource, &now); err != nil {
			return nil, os.NewSyscallError("getrlimit", err)
		}
		child.limits = append(child.limits, limit{uintptr(resource), unix.Rlimit{Cur: min(soft, now.Max), Max: now.Max}})
	}
	return child, nil
}

func hasNUL(s string) bool { return strings.IndexByte(s, 0) >= 0 }

func cString(s string) *byte { return &append([]byte(s), 0)[0] }

// bitmap returns the numbers as the kernel's bit mask, with a spare word because set_mempolicy ignores the last bit.
func bitmap(numbers []int) []uintptr {
	if len(numbers) == 0 {
		return nil
	}
	words := make([]uintptr, slices.Max(numbers)/wordBits+2)
	for _, n := range numbers {
		words[n/wordBits] |= 1 << (n % wordBits)
	}
	return words
}

const wordBits = int(unsafe.Sizeof(uintptr(0))) * 8

// FileLimit returns the limit on open files that this process was started with. Go raises it at start-up and
// keeps the old value to itself, but syscall.Exec puts that back even when it fails.
func FileLimit() unix.Rlimit { return fileLimit() }

var fileLimit = sync.OnceValue(func() (inherited unix.Rlimit) {
	var raised unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &raised)
	_ = syscall.Exec("/", nil, nil)
	// Not unix.Prlimit, after which os/exec would no longer restore the old value.
	_, _, _ = syscall.RawSyscall6(unix.SYS_PRLIMIT64, 0, unix.RLIMIT_NOFILE,
		uintptr(unsafe.Pointer(&raised)), uintptr(unsafe.Pointer(&inherited)), 0, 0)
	return inherited
})
