package step

import (
	"cmp"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// defaultKillWait is the time from SIGTERM to SIGKILL in a step without a manager.
const defaultKillWait = 30 * time.Second

// end terminates the tasks.
func (c *crew) end() {
	c.take(&wire.StepBody{Kind: &wire.StepBody_Input{Input: &wire.TaskInput{Terminate: true}}})
}

// kill sends SIGKILL to the tasks.
func (c *crew) kill() {
	c.take(&wire.StepBody{Kind: &wire.StepBody_Input{Input: &wire.TaskInput{Signal: int32(unix.SIGKILL)}}})
}

// terminate sends SIGTERM once, and SIGKILL after the kill wait; the caller holds mu.
func (c *crew) terminate() {
	if chans.Closed(c.terminated) {
		return
	}
	close(c.terminated)
	c.signal(unix.SIGTERM)
	c.signal(unix.SIGCONT)
	wait := time.Duration(c.order.GetStep().GetContext().GetKillWaitMilliseconds()) * time.Millisecond
	go func() {
		select {
		case <-c.over:
		case <-time.After(cmp.Or(wait, defaultKillWait)):
			c.mu.Lock()
			defer c.mu.Unlock()
			c.signal(unix.SIGKILL)
		}
	}()
}

// signal reaches each task's process group, and each other process of the step, once; the caller holds mu.
func (c *crew) signal(sig unix.Signal) {
	if sig == unix.SIGKILL && !chans.Closed(c.killed) {
		defer close(c.killed)
	}
	if c.group != nil {
		c.signalCgroup(sig)
		return
	}
	var outside []procfs.Stat // found first: a process that dies loses its children
	for _, tree := range procfs.Trees(c.livePIDs()) {
		for _, pid := range tree[1:] {
			if stat, err := procfs.Read(pid); err == nil && stat.Group != tree[0] {
				outside = append(outside, stat)
			}
		}
	}
	for _, t := range c.tasks {
		t.signalGroup(sig)
	}
	for _, stat := range outside {
		procfs.Signal(stat, sig)
	}
}

func (c *crew) signalCgroup(sig unix.Signal) {
	reached := map[int]bool{}
	for _, t := range c.tasks {
		t.signalGroup(sig)
		reached[t.pid] = !t.groupGone
	}
	c.group.Signal(slices.DeleteFunc(c.group.Processes(), func(pid int) bool {
		group, err := unix.Getpgid(pid)
		return err == nil && reached[group]
	}), sig)
}

// livePIDs returns the PIDs of the tasks that have not exited; the caller holds mu.
func (c *crew) livePIDs() (pids []int) {
	for _, t := range c.tasks {
		if !t.exited {
			pids = append(pids, t.pid)
		}
	}
	return pids
}
