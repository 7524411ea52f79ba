package shim

import (
	"fmt"
	"os"
	"os/signal"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// processTree starts and reaps the children of this process. The shim is a subreaper, so it adopts orphans and reaps a
// daemon like any child.
type processTree struct {
	mu        sync.Mutex                   // guards all below
	awaited   map[int]chan unix.WaitStatus // the children that a goroutine waits for, by pid
	starting  int                          // calls of start in progress
	unclaimed map[int]unix.WaitStatus      // of the children that were reaped during those calls
	empty     chan struct{}                // closed while there are no children
	usage     procfs.Usage                 // of those that were reaped, since takeUsage
}

// newProcessTree makes this process a subreaper. It reaps every child, so no other code may wait for one, and a process
// has only one processTree.
func newProcessTree() (*processTree, error) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return nil, fmt.Errorf("become child subreaper: %w", err)
	}
	f := &processTree{awaited: map[int]chan unix.WaitStatus{}, unclaimed: map[int]unix.WaitStatus{}, empty: make(chan struct{})}
	deaths := make(chan os.Signal, 1)
	signal.Notify(deaths, unix.SIGCHLD)
	go func() {
		for range deaths {
			f.reap()
		}
	}()
	return f, nil
}

// child is a process that the shim has started.
type child struct {
	pid   int
	ended <-chan unix.WaitStatus // gives how it died, once
}

// start runs a command as the leader of a new session. It can hang on a user's file system, and then holds no lock.
func (f *processTree) start(c *spawn.Command) (child, error) {
	f.mu.Lock()
	f.starting++
	f.mu.Unlock()

	pid, err := spawn.Start(c)

	f.mu.Lock()
	defer f.mu.Unlock()
	status, hasEnded := f.unclaimed[pid]
	f.starting--
	if f.starting == 0 {
		clear(f.unclaimed)
	}
	if err != nil {
		return child{}, err
	}
	death := make(chan unix.WaitStatus, 1)
	if hasEnded {
		death <- status
	} else {
		f.awaited[pid] = death
	}
	return child{pid: pid, ended: death}, nil
}

// reap takes all dead children from the kernel.
func (f *processTree) reap() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		pid, status, used, err := procfs.Reap(-1)
		if pid <= 0 {
			f.setEmpty(err != nil) // ECHILD
			return
		}
		f.usage = procfs.Usage{
			User: f.usage.User + used.User, System: f.usage.System + used.System, RSS: max(f.usage.RSS, used.RSS),
			Read: f.usage.Read + used.Read, Written: f.usage.Written + used.Written,
		}
		if death := f.awaited[pid]; death != nil {
			death <- status
			delete(f.awaited, pid)
		} else if f.starting > 0 {
			f.unclaimed[pid] = status
		}
	}
}

// setEmpty requires mu.
func (f *processTree) setEmpty(isEmpty bool) {
	switch {
	case isEmpty == chans.Closed(f.empty):
	case isEmpty:
		close(f.empty)
	default:
		f.empty = make(chan struct{})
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

// gone returns a channel that is closed once this process has no children.
func (f *processTree) gone() <-chan struct{} {
	f.reap()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.empty
}

// signalGroup signals the process group of a child at one stroke, and reports whether it could.
func (f *processTree) signalGroup(leader int, sig unix.Signal) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.awaited[leader] != nil && unix.Kill(-leader, sig) == nil // not reaped: its number is its own, and so is the group's
}
