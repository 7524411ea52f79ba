package step

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/localsock"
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
	var told time.Time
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
		if exceeded || interval < longest || time.Since(told) >= lastSample {
			told = time.Now()
			c.tell(&wire.StepBody{Kind: &wire.StepBody_Progress{Progress: progress}})
		}
		if exceeded {
			c.kill()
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
