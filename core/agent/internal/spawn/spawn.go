// Package spawn starts the processes of jobs and steps. os/exec cannot do what Slurm does between fork and exec: put the
// process's own PID in its environment, and set its cgroup, CPU affinity, memory policy, umask and resource limits. A
// helper program for that would cost a second exec for each task. os/exec also stops its whole process while an exec hangs.
package spawn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/startlimits"
)

// Command describes a process. It starts in a session of its own, with default signal handling.
type Command struct {
	Path      string
	Args, Env []string
	Dir       string     // empty: the caller's
	Files     []*os.File // its descriptors from 0; the caller closes them
	Terminal  bool       // descriptor 0 becomes its controlling terminal

	Cgroups    []cgroupfs.Dir      // to enter before anything else: one of version 2, or one for each controller
	Mounts     *os.File            // its mount namespace; nil: the caller's
	Credential *syscall.Credential // nil: the caller's
	Slack      uintptr             // of its timers, in nanoseconds; 0: the caller's, or UsualSlack in a host
	OnlyFiles  bool                // it holds no other descriptor of the caller while its exec hangs, from Linux 5.9

	// PID gets the process's ID while Start may still be waiting for its exec. Read it atomically. It may be nil.
	PID *int32

	Try        []string          // paths to execute if one exists, before Path
	Attached   bool              // it stays in the caller's process group, and dies with the caller's thread
	Namespaces []*os.File        // to enter, in this order; it can then gain no privileges
	Filter     []unix.SockFilter // for seccomp, if the kernel has that; requires Namespaces

	PIDVariables []string // names of further variables, which get its PID

	CPUs        []int // its affinity; nil: the caller's
	MemoryMode  int   // for set_mempolicy(2); 0: the caller's
	MemoryNodes []int
	Umask       *int           // nil: the caller's
	Limits      map[int]uint64 // soft limits by RLIMIT_ number, capped at the hard ones
	OOMScore    int            // its oom_score_adj, if that is above the caller's; 0: the caller's. Requires Files
}

// Kill sends SIGKILL to the process in PID, if there is one.
func (c *Command) Kill() {
	if pid := atomic.LoadInt32(c.PID); pid > 0 {
		_ = unix.Kill(int(pid), unix.SIGKILL) // it may have exited
	}
}

// OneThread is the first variable of a step host. It is not for the tasks.
const OneThread = "GOMAXPROCS=1"

// Timer slacks in nanoseconds. A step host runs with HostSlack, which spares most wake-ups of the Go runtime's monitor
// thread. The processes that it starts here get UsualSlack, the kernel's default.
const (
	HostSlack  = 1_000_001
	UsualSlack = 50_000
)

// pidDigits is the room for a PID and its terminating NUL.
const pidDigits = 11

// Start forks a process and returns its PID once it has executed its program. The caller must wait for it. An error of
// exec itself is an *os.PathError. Start can hang on a user's file system: see package userfs.
func Start(c *Command) (pid int, err error) {
	var pipe [2]int // the child reports a failure here; its exec closes the pipe
	if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC); err != nil {
		return 0, os.NewSyscallError("pipe", err)
	}
	status := os.NewFile(uintptr(pipe[0]), "exec status")
	defer status.Close()
	child := &child{failure: uintptr(pipe[1]), pid: c.PID, calls: make([]call, 0, lastSignal+32), opened: []int{pipe[1]}}
	err = child.prepare(c)
	if err == nil {
		pid, err = forkLocked(child)
	}
	runtime.KeepAlive(c)
	for _, fd := range child.opened {
		_ = unix.Close(fd)
	}
	if err != nil {
		return 0, err
	}
	if c.PID != nil {
		atomic.StoreInt32(c.PID, int32(pid))
	}
	var report [8]byte
	if _, err := io.ReadFull(status, report[:]); err != nil {
		return pid, nil
	}
	for err = unix.EINTR; err == unix.EINTR; {
		_, err = unix.Wait4(pid, nil, 0, nil)
	}
	if c.PID != nil {
		atomic.StoreInt32(c.PID, 0)
	}
	failed, errno := int(binary.NativeEndian.Uint32(report[:])), syscall.Errno(binary.NativeEndian.Uint32(report[4:]))
	if child.calls[failed].number == unix.SYS_EXECVE {
		return 0, &os.PathError{Op: "exec", Path: c.Path, Err: errno}
	}
	return 0, fmt.Errorf("%s: %w", child.calls[failed].purpose, errno)
}

// forkLocked takes no syscall.ForkLock, which a hang would keep. Linux creates descriptors with O_CLOEXEC, and needs none.
func forkLocked(c *child) (int, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	pid, errno := c.fork()
	runtime.KeepAlive(c)
	if errno != 0 {
		return 0, os.NewSyscallError("fork", errno)
	}
	return int(pid), nil
}

// prepare lists the child's system calls.
func (c *child) prepare(command *Command) error {
	if slices.ContainsFunc(command.Args, hasNUL) || slices.ContainsFunc(command.Env, hasNUL) || hasNUL(command.Path+command.Dir) {
		return errors.New("the command or its environment contains a NUL byte")
	}
	if err := c.addCgroups(command.Cgroups); err != nil {
		return fmt.Errorf("enter the cgroup: %w", err)
	}
	c.addNamespaces(command)
	if command.Attached {
		c.add("", unix.SYS_PRCTL, unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL))
	} else {
		c.add("start a session", unix.SYS_SETSID)
	}
	if command.Slack != 0 {
		c.add("", unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, command.Slack)
	} else if slack, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); slack == HostSlack {
		c.add("", unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, UsualSlack)
	}
	c.addFiles(command)
	if err := c.addLimits(command); err != nil {
		return err
	}
	c.addCredential(command.Credential)
	if command.Dir != "" {
		c.add("enter the working directory", unix.SYS_CHDIR, address(c, cString(command.Dir)))
	}
	if cpus := bitmap(command.CPUs); cpus != nil {
		c.add("bind to CPUs", unix.SYS_SCHED_SETAFFINITY, 0, uintptr(len(cpus)*wordBits/8), address(c, &cpus[0]))
	}
	if nodes := bitmap(command.MemoryNodes); command.MemoryMode != 0 {
		c.add("bind to NUMA nodes", unix.SYS_SET_MEMPOLICY,
			uintptr(command.MemoryMode), address(c, unsafe.SliceData(nodes)), uintptr(len(nodes)*wordBits))
	}
	zeros := address(c, new([8]uint64)) // the default action of a signal, and an empty mask
	for signal := range uintptr(lastSignal) {
		c.add("", unix.SYS_RT_SIGACTION, signal+1, zeros, 0, maskBytes)
	}
	c.add("unblock signals", unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, zeros, 0, maskBytes)
	argv, envp := cStrings(command.Args), cStrings(command.Env)
	for _, name := range command.PIDVariables {
		entry := append([]byte(name+"="), make([]byte, pidDigits)...)
		envp, c.pids = append(envp, &entry[0]), append(c.pids, (*[pidDigits]byte)(entry[len(name)+1:]))
	}
	argv, envp = append(argv, nil), append(envp, nil)
	for _, path := range command.Try {
		c.add("exec", unix.SYS_EXECVE, address(c, cString(path)), address(c, &argv[0]), address(c, &envp[0]))
		c.calls[len(c.calls)-1].searching = true
	}
	c.add("exec", unix.SYS_EXECVE, address(c, cString(command.Path)), address(c, &argv[0]), address(c, &envp[0]))
	return nil
}

func (c *child) addCredential(credential *syscall.Credential) {
	if credential == nil {
		return
	}
	const purpose = "switch to the job's user"
	uid, gid := uintptr(credential.Uid), uintptr(credential.Gid)
	c.add(purpose, unix.SYS_SETGROUPS, uintptr(len(credential.Groups)), address(c, unsafe.SliceData(credential.Groups)))
	c.add(purpose, unix.SYS_SETRESGID, gid, gid, gid)
	c.add(purpose, unix.SYS_SETRESUID, uid, uid, uid)
}

// addNamespaces comes before addFiles, which may overwrite their descriptors.
func (c *child) addNamespaces(command *Command) {
	if command.Mounts != nil {
		c.add("enter mount namespace", unix.SYS_SETNS, command.Mounts.Fd(), unix.CLONE_NEWNS)
	}
	for _, namespace := range command.Namespaces {
		c.add("enter the container", unix.SYS_SETNS, namespace.Fd())
	}
	if len(command.Namespaces) > 0 {
		c.add("enter the container", unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1)
	}
	if len(command.Filter) > 0 { // the flag keeps older kernels from turning on slow mitigations
		program := &unix.SockFprog{Len: uint16(len(command.Filter)), Filter: &command.Filter[0]}
		c.add("", unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW, address(c, program))
	}
}

// addFiles gives the files their numbers, by way of spare ones so that none overwrites another.
func (c *child) addFiles(command *Command) {
	const purpose = "set up standard streams"
	spare := max(c.failure, uintptr(len(command.Files))) + 1
	for _, file := range command.Files {
		spare = max(spare, file.Fd()+1)
	}
	c.add(purpose, unix.SYS_DUP3, c.failure, spare, unix.O_CLOEXEC)
	c.calls[len(c.calls)-1].newFailure = true
	for i, file := range command.Files {
		c.add(purpose, unix.SYS_DUP3, file.Fd(), spare+1+uintptr(i), unix.O_CLOEXEC)
	}
	if command.OOMScore != 0 { // descriptor 0 is free until the next calls, so open returns it
		score, here := strconv.Itoa(command.OOMScore), unix.AT_FDCWD
		c.add("", unix.SYS_CLOSE, 0)
		c.add("", unix.SYS_OPENAT, uintptr(here), address(c, cString("/proc/self/oom_score_adj")), unix.O_WRONLY)
		c.add("", unix.SYS_WRITE, 0, address(c, cString(score)), uintptr(len(score)))
	}
	for i := range uintptr(len(command.Files)) {
		c.add(purpose, unix.SYS_DUP3, spare+1+i, i)
	}
	if command.OnlyFiles {
		c.add("", unix.SYS_CLOSE_RANGE, uintptr(len(command.Files)), spare-1)
		c.add("", unix.SYS_CLOSE_RANGE, spare+1, math.MaxInt32)
	}
	if command.Terminal {
		c.add("take the terminal", unix.SYS_IOCTL, 0, unix.TIOCSCTTY)
	}
}

func (c *child) addLimits(command *Command) error {
	const purpose = "set resource limits"
	if files := FileLimit(); files.Max != 0 {
		c.add("", unix.SYS_PRLIMIT64, 0, unix.RLIMIT_NOFILE, address(c, &files))
	}
	for resource, soft := range command.Limits {
		limit := new(unix.Rlimit)
		if err := unix.Getrlimit(resource, limit); err != nil {
			return fmt.Errorf("%s: %w", purpose, err)
		}
		limit.Cur = min(soft, limit.Max)
		c.add(purpose, unix.SYS_PRLIMIT64, 0, uintptr(resource), address(c, limit))
	}
	if command.Umask != nil {
		c.add("", unix.SYS_UMASK, uintptr(*command.Umask))
	}
	return nil
}

func cStrings(texts []string) []*byte {
	pointers := make([]*byte, len(texts), len(texts)+4)
	for i, text := range texts {
		pointers[i] = cString(text)
	}
	return pointers
}

func hasNUL(s string) bool { return strings.IndexByte(s, 0) >= 0 }

func cString(s string) *byte { return &append(append(make([]byte, 0, len(s)+1), s...), 0)[0] }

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

// FileLimit returns the limit on open files that this process was started with, which Go has raised since.
func FileLimit() unix.Rlimit { return unix.Rlimit(startlimits.Of(unix.RLIMIT_NOFILE)) }
