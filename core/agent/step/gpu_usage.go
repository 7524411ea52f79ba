package step

import (
	"os"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// sampleGPUs gives each running task its part of the agent's latest sample. trees has the processes of those tasks.
func (c *crew) sampleGPUs(trees [][]int) {
	gpus, record := c.order.GetStep().GetShare().GetGpus(), os.Getenv(localsock.RecordVariable)
	if len(gpus) == 0 || record == "" {
		return
	}
	job := spool.ReadGPUUsage(record)
	var unlisted core.GPUUsage
	for _, position := range gpus {
		unlisted = unlisted.Plus(job.Unlisted[int(position)])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.tasks {
		i := slices.IndexFunc(trees, func(tree []int) bool { return tree[0] == t.pid })
		if i < 0 {
			continue
		}
		part := func(total uint32) uint32 { return (total + uint32(i)) / uint32(len(c.tasks)) } // the parts add up
		now := core.GPUUsage{Percent: part(unlisted.Percent), MemoryMiB: part(unlisted.MemoryMiB)}
		for _, pid := range trees[i] {
			now = now.Plus(job.Processes[pid])
		}
		now.HasPercent, now.HasMemory = job.Latest.HasPercent, job.Latest.HasMemory
		t.gpus.Add(now)
	}
}

// gpuUsage returns the task's GPU memory and utilization. As in Slurm, its peaks become its totals when it exits.
func (t *task) gpuUsage(node string) (memory, utilization core.TaskUsage) {
	latest := t.gpus.Latest
	if t.exited {
		latest = t.gpus.Peak
	}
	return t.gpus.Peak.OfTask(latest, t.rank, node)
}
