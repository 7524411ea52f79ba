package step

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// A job's steps on a node share its limits with each other, and with the hosts and srun processes that supervise them. The
// step that exhausts one of its limits must end alone.

// jobLimits is the job's cgroup as of the start of a step's tasks.
type jobLimits struct {
	cgroup.Own
	memory       uint64 // bytes; 0: no limit
	oomKills     uint64
	refusedForks uint64
	oomScore     int // of the tasks; 0: that of this process
}

func readJobLimits() jobLimits {
	own := cgroup.FindOwn()
	l := jobLimits{Own: own, memory: own.MemoryLimit(), oomKills: own.OOMKills(), refusedForks: own.RefusedForks()}
	if l.memory > 0 {
		text, _ := os.ReadFile("/proc/self/oom_score_adj")
		inherited, _ := strconv.Atoi(strings.TrimSpace(string(text)))
		l.oomScore = taskOOMScore(inherited, l.memory)
	}
	return l
}

// taskOOMScore makes the kernel count each process of a task as larger than a supervisor can be. Otherwise it would kill
// the supervisor of many small ones, and with it all of its steps. The score is in thousandths of the limit. It rises by at
// most half the range, so that the tasks of a small job do not rank with a job that exceeds its share of the node.
func taskOOMScore(inherited int, limit uint64) int {
	const supervisorBytes, highest = 64 << 20, 1000
	return min(highest, inherited+int(min((supervisorBytes*highest+limit-1)/limit, highest/2)))
}

const (
	watchAfter    = 5 * time.Millisecond   // a shorter step is not watched
	blameInterval = 100 * time.Millisecond // between two searches of /proc, while a limit is hit again and again
	spareThreads  = 4
)

// watchJobLimits kills the tasks if the job reaches a limit of which they hold the most.
func (c *crew) watchJobLimits() {
	if c.limits.Own == (cgroup.Own{}) {
		return
	}
	select {
	case <-c.over:
		return
	case <-time.After(watchAfter):
	}
	reserveThreads()
	var checking sync.Mutex // guards seen
	seen := c.limits
	c.limits.Watch(c.over, func() {
		checking.Lock()
		defer checking.Unlock()
		c.endIfOverOwnLimit()
		kills, refused := seen.OOMKills(), seen.RefusedForks()
		outOfMemory, outOfProcesses := kills > seen.oomKills, refused > seen.refusedForks
		seen.oomKills, seen.refusedForks = kills, refused
		if (outOfMemory || outOfProcesses) && !chans.Closed(c.killed) && !c.endIfAtFault(outOfMemory, outOfProcesses) {
			time.Sleep(blameInterval)
		}
	})
}

// reserveThreads leaves idle threads to the Go runtime, which exits if it needs another one and the job may have no more.
func reserveThreads() {
	var locked sync.WaitGroup
	locked.Add(spareThreads)
	for range spareThreads {
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		}()
	}
}

// endIfAtFault kills the tasks and tells the caller why, if they hold most of what the job has run out of.
func (c *crew) endIfAtFault(outOfMemory, outOfProcesses bool) (ended bool) {
	memory, threads := c.holdings()
	progress := &wire.StepProgress{}
	// The kernel has killed the largest process. If that was another step's, this one may still hold half of the memory.
	if limit := c.limits.memory; outOfMemory && memory > limit/4*3 && limit > 0 {
		progress.OutOfMemory = fmt.Sprintf("the tasks on node %s exhausted the job's %d MiB of memory", c.node(), limit>>20)
	} else if limit := c.limits.ProcessLimit(); outOfProcesses && threads > limit/2 {
		progress.OutOfProcesses = fmt.Sprintf("the tasks on node %s exhausted the job's %d processes and threads (agent.max_processes)",
			c.node(), limit)
	} else {
		return false
	}
	c.tellProgress(progress)
	c.kill()
	return true
}

// holdings returns the bytes of memory and the threads of the tasks. Without a cgroup, those of their sessions count.
func (c *crew) holdings() (memory, threads uint64) {
	if c.countsMemory {
		return c.group.Memory().Held, c.group.Threads()
	}
	var sessions, pids []int
	c.mu.Lock()
	for _, t := range c.tasks {
		if !t.groupGone {
			sessions = append(sessions, t.pid)
		}
	}
	c.mu.Unlock()
	for _, process := range procfs.Living() {
		if slices.Contains(sessions, process.Session) {
			pids, threads = append(pids, process.PID), threads+uint64(process.Threads)
		}
	}
	return procfs.Measure(pids).RSS, threads
}
