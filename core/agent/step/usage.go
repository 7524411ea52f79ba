package step

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	firstSample = 100 * time.Millisecond // the interval doubles up to cgroupfs.SampleInterval
	fullSample  = 5 * time.Second        // between the later samples that read /proc, and reach the caller
)

// watchUsage samples the tasks until they have exited, and kills them if they exceed the step's memory.
func (c *crew) watchUsage() {
	limit := c.order.GetStep().GetShare().GetMemoryMib()
	enforcesLimit := limit > 0 && !c.countsMemory
	var told time.Time
	for interval := firstSample; ; {
		isEarly := interval < cgroupfs.SampleInterval
		var next <-chan time.Time
		if isEarly {
			next = time.After(interval)
			interval *= 2
		} else {
			next = cgroupfs.NextSample()
		}
		select {
		case <-c.over:
			return
		case <-next:
		}

		c.sampleCgroups()
		c.endIfOverOwnLimit()
		isDue := isEarly || time.Since(told) >= fullSample
		if !isDue && !enforcesLimit {
			continue
		}
		pids, rss := c.sample()
		if enforcesLimit && rss > limit<<20 && procfs.PrivateMemory(pids) > limit<<20 {
			c.endForMemory()
			return
		}
		if isDue {
			told = time.Now()
			c.tellProgress(&wire.StepProgress{})
		}
	}
}

// tellProgress adds the usage.
func (c *crew) tellProgress(progress *wire.StepProgress) {
	c.mu.Lock()
	progress.Usage = c.usage()
	c.mu.Unlock()
	c.tell(&wire.StepBody{Kind: &wire.StepBody_Progress{Progress: progress}})
}

// endIfOverOwnLimit kills all tasks if the kernel has killed a process for the step's limit.
func (c *crew) endIfOverOwnLimit() {
	hasLimit := c.countsMemory && c.order.GetStep().GetShare().GetMemoryMib() > 0
	if hasLimit && c.group.ReachedLimit() && c.group.OOMKills() > 0 {
		c.endForMemory()
	}
}

func (c *crew) endForMemory() {
	if !c.exceeded.CompareAndSwap(false, true) {
		return
	}
	limit := c.order.GetStep().GetShare().GetMemoryMib()
	c.tellProgress(&wire.StepProgress{OutOfMemory: fmt.Sprintf("the tasks on node %s exceeded the step's %d MiB of memory", c.node(), limit)})
	c.kill()
}

// sampleCgroups measures the memory of each task, if the kernel counts it.
func (c *crew) sampleCgroups() {
	if !c.countsMemory {
		return
	}
	for _, t := range c.tasks {
		sample := t.cgroup().Memory()
		c.mu.Lock()
		t.memory.Add(sample)
		t.used.RSS = max(t.used.RSS, t.memory.Held())
		c.mu.Unlock()
	}
}

// sample measures the running tasks, and returns all their processes and the sum of their resident memory.
func (c *crew) sample() (pids []int, rss uint64) {
	trees, now := c.trees(), map[int]procfs.Usage{}
	for _, tree := range trees {
		used := procfs.Measure(tree)
		rss += used.RSS
		if c.countsMemory {
			used.RSS = 0 // the sum has shared pages several times
		}
		now[tree[0]] = used
	}
	c.sampleGPUs(trees)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.tasks {
		t.noteUsage(now[t.pid])
	}
	return slices.Concat(trees...), rss
}

// trees returns the processes of each running task, beginning with its own.
func (c *crew) trees() (trees [][]int) {
	c.mu.Lock()
	live := c.livePIDs()
	c.mu.Unlock()
	if c.group == nil {
		return procfs.Trees(live)
	}
	for _, t := range c.tasks {
		if slices.Contains(live, t.pid) {
			others := slices.DeleteFunc(t.cgroup().Direct(), func(pid int) bool { return pid == t.pid })
			trees = append(trees, append([]int{t.pid}, others...))
		}
	}
	return trees
}

func (t *task) noteUsage(now procfs.Usage) {
	t.used = procfs.Usage{
		User: max(t.used.User, now.User), System: max(t.used.System, now.System), RSS: max(t.used.RSS, now.RSS),
		Read: max(t.used.Read, now.Read), Written: max(t.used.Written, now.Written),
	}
}

// usage returns what all tasks on this node have used; the caller holds mu.
func (c *crew) usage() *wire.StepUsage {
	var sum core.StepUsage
	joules := uint64(max(0, jobJoules()-c.joules))
	for _, t := range c.tasks {
		own := core.StepUsage{
			UserTime: t.used.User, SystemTime: t.used.System,
			MaxRSS: t.used.RSS, MaxRSSTask: t.rank, MaxRSSNode: c.node(), TotalRSS: t.used.RSS, Tasks: 1,
			MinCPU: t.used.User + t.used.System, MinCPUTask: t.rank, MinCPUNode: c.node(),
		}
		own.GPUMemory, own.GPUUtilization = t.gpuUsage(c.node())
		own.SetCounters(core.Counters{ReadBytes: t.used.Read, WrittenBytes: t.used.Written, Joules: joules}, t.rank, c.node())
		sum, joules = sum.Plus(own), 0
	}
	return wire.FromStepUsage(sum)
}

// jobJoules returns the energy of this process's job on this node, as of the agent's latest sample.
func jobJoules() float64 {
	if record := os.Getenv(localsock.RecordVariable); record != "" {
		return spool.ReadGPUUsage(record).Joules
	}
	return 0
}
