package shim

import (
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// defaultUnkillableTimeout is how long a job's processes may survive SIGKILL before the node is drained.
const defaultUnkillableTimeout = time.Minute

// killTimeout is how long a cleanup waits for killed processes where that drains no node.
const killTimeout = 2 * time.Second

// process is the first process of a job, with the job's others.
type process struct {
	child
	start   uint64 // see procfs.Stat
	members members

	reaped atomic.Bool // await has taken its status

	telling   sync.Once
	told      chan struct{} // closed once it was told to end
	graceOver chan struct{} // closed when it has had its time for that
}

func newProcess(first child, all members) *process {
	p := &process{child: first, members: all, told: make(chan struct{}), graceOver: make(chan struct{})}
	if stat, err := procfs.Read(first.pid); err == nil {
		p.start = stat.Start
	}
	return p
}

// hasExited reports whether the first process is gone. Its descendants may be left.
func (p *process) hasExited() bool { return len(p.ended) > 0 || p.reaped.Load() }

// terminate sends SIGTERM to all that are not spared and, after the grace, SIGKILL to all. It returns before they
// are gone; a second call does nothing.
func (p *process) terminate(grace time.Duration, spare spared) {
	p.telling.Do(func() {
		close(p.told)
		time.AfterFunc(grace, func() { close(p.graceOver) })
		if len(spare.roots) == 0 {
			p.members.signalAll(p.pid, unix.SIGTERM)
			p.members.signalAll(p.pid, unix.SIGCONT) // a stopped process would not hear it
			return
		}
		// One list serves both signals: without a cgroup, the next would take a scan of all of /proc while a host exits.
		all := p.members.list()
		p.members.signal(spare.others(all), unix.SIGTERM)
		p.members.signal(all, unix.SIGCONT)
	})
}

// await blocks until all of the job's processes have exited, and returns the first one's status. If that exits by
// itself, the others are killed. After terminate, they keep the rest of the kill wait: a shell dies of SIGTERM at once,
// while its program may be writing a checkpoint. It also returns the processes that survived SIGKILL.
func (p *process) await(unkillable time.Duration) (status unix.WaitStatus, survivors []procfs.Stat) {
	select {
	case status = <-p.ended:
		p.reaped.Store(true)
		if chans.Closed(p.told) {
			p.members.await(p.graceOver)
		}
		return status, p.members.kill(unkillable)
	case <-p.graceOver:
		survivors = p.members.kill(unkillable)
		if len(p.ended) == 0 {
			return unix.WaitStatus(unix.SIGKILL), survivors // the first process is among them
		}
		return <-p.ended, survivors
	}
}
