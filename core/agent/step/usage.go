package step

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	firstSample = 100 * time.Millisecond
	lastSample  = 5 * time.Second // the interval doubles up to this
	limitSample = time.Second     // or up to this in a step with a memory limit
)

// watchUsage samples the tasks until they have exited, and kills them if they exceed the step's memory.
func (c *crew) watchUsage() {
	limit, longest := c.order.GetStep().GetShare().GetMemoryMib(), lastSample
	if limit > 0 {
		longest = limitSample
	}
	for interval := firstSample; ; interval = min(2*interval, longest) {
		select {
		case <-c.over:
			return
		case <-time.After(interval):
		}
		pids, rss := c.sample()
		progress := &wire.StepProgress{}
		c.mu.Lock()
		progress.Usage = c.usage()
		c.mu.Unlock()
		exceeded := limit > 0 && rss > limit<<20 && procfs.PrivateMemory(pids) > limit<<20
		if exceeded {
			progress.OutOfMemory = fmt.Sprintf("the tasks on node %s exceeded the step's %d MiB of memory", c.node(), limit)
		}
		c.tell(&wire.StepBody{Kind: &wire.StepBody_Progress{Progress: progress}})
		if exceeded {
			c.take(&wire.StepBody{Kind: &wire.StepBody_Input{Input: &wire.TaskInput{Signal: int32(unix.SIGKILL)}}})
			return
		}
	}
}

// sample measures the running tasks, and returns all their processes and the sum of their resident memory.
func (c *crew) sample() (pids []int, rss uint64) {
	c.mu.Lock()
	live := c.livePIDs()
	c.mu.Unlock()
	trees, now := procfs.Trees(live), map[int]procfs.Usage{}
	for _, tree := range trees {
		now[tree[0]] = procfs.Measure(tree)
		rss += now[tree[0]].RSS
	}
	c.sampleGPUs(trees)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.tasks {
		t.noteUsage(now[t.pid])
	}
	return slices.Concat(trees...), rss
}

func (t *task) noteUsage(now procfs.Usage) {
	t.used = procfs.Usage{User: max(t.used.User, now.User), System: max(t.used.System, now.System), RSS: max(t.used.RSS, now.RSS)}
}

// noteFinalUsage adds the kernel's figures. Their peak includes this process's memory, which the task had between fork
// and exec, so it only counts if it is higher than that.
func (t *task) noteFinalUsage(used *unix.Rusage) {
	final := procfs.Usage{User: time.Duration(used.Utime.Nano()), System: time.Duration(used.Stime.Nano())}
	var own unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &own) == nil && used.Maxrss > own.Maxrss {
		final.RSS = uint64(used.Maxrss) << 10
	}
	t.noteUsage(final)
}

// usage returns what all tasks on this node have used; the caller holds mu.
func (c *crew) usage() *wire.StepUsage {
	sum := &wire.StepUsage{}
	for _, t := range c.tasks {
		memory, utilization := t.gpuUsage(c.node())
		addUsage(sum, &wire.StepUsage{
			GpuMemory: memory, GpuUtilization: utilization,
			UserMicroseconds: uint64(t.used.User.Microseconds()), SystemMicroseconds: uint64(t.used.System.Microseconds()),
			MaxRss: t.used.RSS, MaxRssTask: t.rank, MaxRssNode: c.node(), TotalRss: t.used.RSS, Tasks: 1,
		})
	}
	return sum
}

func addUsage(sum, part *wire.StepUsage) {
	sum.UserMicroseconds += part.GetUserMicroseconds()
	sum.SystemMicroseconds += part.GetSystemMicroseconds()
	sum.TotalRss += part.GetTotalRss()
	sum.Tasks += part.GetTasks()
	sum.GpuMemory = sumOfTasks(sum.GetGpuMemory(), part.GetGpuMemory())
	sum.GpuUtilization = sumOfTasks(sum.GetGpuUtilization(), part.GetGpuUtilization())
	if part.GetMaxRss() > sum.GetMaxRss() || sum.GetMaxRssNode() == "" {
		sum.MaxRss, sum.MaxRssTask, sum.MaxRssNode = part.GetMaxRss(), part.GetMaxRssTask(), part.GetMaxRssNode()
	}
}
