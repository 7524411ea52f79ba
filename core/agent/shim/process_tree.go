package shim

import (
	"cmp"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/mountns"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// processTree is every process that descends from this one. The shim is a subreaper, so it adopts orphans and finds a
// daemon like any child.
type processTree struct {
	mu      sync.Mutex                   // guards all below
	awaited map[int]chan unix.WaitStatus // the children that a goroutine waits for, by pid
	empty   chan struct{}                // closed while there are no children
	usage   procfs.Usage                 // of those that were reaped, since takeUsage
}

// command is a process about to be.
type command struct {
	path           string
	argv           []string
	environment    []string
	directory      string
	stdin          *os.File
	stdout, stderr *os.File
	credential     *syscall.Credential
	group          *cgroup.Group      // nil: the one of this process
	mounts         *mountns.Namespace // nil: those of this process
	slack          uintptr            // of its timers, in nanoseconds; 0: the usual one
}

// newProcessTree makes this process a subreaper. It reaps every child, so no other code may wait for one, and a process
// has only one processTree.
func newProcessTree() (*processTree, error) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return nil, fmt.Errorf("become child subreaper: %w", err)
	}
	f := &processTree{awaited: map[int]chan unix.WaitStatus{}, empty: make(chan struct{})}
	close(f.empty)
	deaths := make(chan os.Signal, 1)
	signal.Notify(deaths, unix.SIGCHLD)
	go func() {
		for range deaths {
			f.reap()
		}
	}()
	return f, nil
}

// start runs a command as leader of a new session and process group. ended gives how it
// died, once.
func (f *processTree) start(c command) (pid int, ended <-chan unix.WaitStatus, err error) {
	f.mu.Lock() // it must not be reaped before it is in awaited
	defer f.mu.Unlock()
	attributes := &os.ProcAttr{
		Dir:   c.directory,
		Env:   c.environment,
		Files: []*os.File{c.stdin, c.stdout, c.stderr},
		Sys:   &syscall.SysProcAttr{Setsid: true, Credential: c.credential},
	}
	var handle *os.Process
	fork := func() error {
		return withSlack(cmp.Or(c.slack, usualSlack), func() (err error) {
			handle, err = os.StartProcess(c.path, c.argv, attributes)
			return err
		})
	}
	switch {
	case c.group == nil:
		err = c.mounts.Do(fork)
	case c.mounts == nil:
		err = c.group.Start(attributes.Sys, fork)
	default:
		err = c.mounts.Do(func() error { return c.group.StartOnThread(attributes.Sys, fork) })
	}
	if handle == nil {
		return 0, nil, err
	}
	death := make(chan unix.WaitStatus, 1)
	f.awaited[handle.Pid] = death
	if chans.Closed(f.empty) {
		f.empty = make(chan struct{})
	}
	pid = handle.Pid
	_ = handle.Release()
	return pid, death, nil
}

// reap takes all dead children from the kernel.
func (f *processTree) reap() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		pid, status, used, err := procfs.Reap(-1)
		switch {
		case err != nil: // it has no children
			if !chans.Closed(f.empty) {
				close(f.empty)
			}
			return
		case pid == 0:
			return
		}
		f.usage = procfs.Usage{
			User: f.usage.User + used.User, System: f.usage.System + used.System, RSS: max(f.usage.RSS, used.RSS),
			Read: f.usage.Read + used.Read, Written: f.usage.Written + used.Written,
		}
		if death := f.awaited[pid]; death != nil {
			death <- status
			delete(f.awaited, pid)
		}
	}
}

// takeUsage returns the usage of the processes that have exited since the last call. It includes those that their own
// parents have reaped, and misses those that the kernel reaped because their parents ignore SIGCHLD.
func (f *processTree) takeUsage() (used procfs.Usage) {
	f.mu.Lock()
	defer f.mu.Unlock()
	used, f.usage = f.usage, procfs.Usage{}
	return used
}

// gone returns a channel that is closed once the family has no members, if it has any now.
func (f *processTree) gone() <-chan struct{} {
	f.reap()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.empty
}

// signal reaches the group of a child at one stroke, then every other descendant.
func (f *processTree) signal(leader int, sig unix.Signal) {
	f.mu.Lock()
	if f.awaited[leader] != nil { // not reaped: its number is its own, and so is the group's
		_ = unix.Kill(-leader, sig)
	}
	f.mu.Unlock()
	for _, member := range procfs.Descendants(os.Getpid()) {
		if member.Group != leader {
			procfs.Signal(member, sig)
		}
	}
}

// kill ends every descendant, and those they start while it does, and returns how many
// are left: processes stuck in the kernel, after it waited for them.
func (f *processTree) kill(patience time.Duration) int {
	late := time.After(patience)
	backoff := retry.New(time.Millisecond, 100*time.Millisecond, retry.NoJitter)
	for {
		gone := f.gone()
		if chans.Closed(gone) {
			return 0
		}
		members := procfs.Descendants(os.Getpid())
		for _, member := range members {
			procfs.Signal(member, unix.SIGKILL)
		}
		select {
		case <-gone:
			return 0
		case <-late:
			return len(members)
		case <-time.After(backoff.Next()):
		}
	}
}
