package shim

import (
	"os"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/stepgroup"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// members finds and signals the processes of a job, except those of its ssh sessions. They are the processes of its cgroup
// or, without one, the descendants of the shim.
type members struct {
	tree  *processTree
	group cgroupfs.Job
	steps *stepgroup.Server // nil: the job has no cgroup
}

func (m members) hasGroup() bool { return m.steps != nil }

// pids requires a cgroup.
func (m members) pids() []int {
	pids := m.group.Direct()
	for _, part := range m.group.Children() {
		if part != m.group.Child(cgroupfs.SSHName) {
			pids = append(pids, part.Processes()...)
		}
	}
	return pids
}

func (m members) list() (all []procfs.Stat) {
	if !m.hasGroup() {
		return procfs.Descendants(os.Getpid())
	}
	for _, pid := range m.pids() {
		if process, found := procfs.Relatives(pid); found {
			all = append(all, process)
		}
	}
	return all
}

// signal signals some processes of a list.
func (m members) signal(targets []procfs.Stat, sig unix.Signal) {
	var pids []int
	for _, target := range targets {
		if m.hasGroup() {
			pids = append(pids, target.PID)
		} else {
			procfs.Signal(target, sig)
		}
	}
	m.group.Signal(pids, sig)
}

// signalAll reaches the process group of a child at one stroke, and then each other process. It returns their number.
func (m members) signalAll(leader int, sig unix.Signal) int {
	reachedGroup := m.tree.signalGroup(leader, sig)
	all := m.list()
	count := len(all)
	m.signal(slices.DeleteFunc(all, func(p procfs.Stat) bool { return reachedGroup && p.Group == leader }), sig)
	return count
}

// await returns when no process is left, or late is closed.
func (m members) await(late <-chan struct{}) {
	backoff := newBackoff()
	for !m.hasGroup() || len(m.pids()) > 0 { // what a prolog has left running is outside the cgroup
		select {
		case <-m.tree.gone():
			return
		case <-late:
			return
		case <-time.After(backoff.Next()):
		}
	}
}

// kill ends the job's processes, those that they start meanwhile, and then what its hooks have left running. It returns
// those that are stuck in the kernel after the patience.
func (m members) kill(patience time.Duration) (survivors []procfs.Stat) {
	if chans.Closed(m.tree.gone()) {
		return nil
	}
	over := make(chan struct{})
	defer close(over)
	var last atomic.Pointer[[]procfs.Stat]
	last.Store(&[]procfs.Stat{{}}) // a process that hangs in exec blocks the first walk through /proc
	go func() {
		for backoff := newBackoff(); !chans.Closed(over); time.Sleep(backoff.Next()) {
			last.Store(new(m.killOnce(over)))
		}
	}()
	select {
	case <-m.tree.gone():
		return nil
	case <-time.After(patience):
		return *last.Load()
	}
}

// killOnce returns the processes that it has found. Once over is closed, the shim may have other children.
func (m members) killOnce(over <-chan struct{}) []procfs.Stat {
	found := m.list()
	if m.hasGroup() && len(found) == 0 {
		m = members{tree: m.tree}
		found = m.list()
	}
	if !chans.Closed(over) {
		m.signal(found, unix.SIGKILL)
	}
	return found
}

func newBackoff() *retry.Backoff {
	return retry.New(time.Millisecond, 100*time.Millisecond, retry.NoJitter)
}
