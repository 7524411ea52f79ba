package controller

import (
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core/controller/internal/memory"
	"github.com/rowelhq/rowel/core/probe"
)

// watchMemory runs the governor, and logs when the controller starts and stops refusing submissions.
func (c *Controller) watchMemory(ctx context.Context) error {
	log := c.log.Named("memory")
	c.memory.CatchingUp = func() bool { return c.probe.Ready() == probe.CatchingUp }
	c.memory.Run(ctx, func(usage memory.Usage) {
		if usage.Full() {
			log.Warn("memory is half used, rejecting submissions", "used", usage.Used, "limit", usage.Limit)
		} else {
			log.Info("memory recovered, accepting submissions", "used", usage.Used, "limit", usage.Limit)
		}
	})
	return nil
}

// memoryWarning says why the controller has no memory for more jobs, or returns "".
func (c *Controller) memoryWarning() string {
	usage := c.memory.Usage()
	if !usage.Full() {
		return ""
	}
	limit := "the memory available on its machine"
	if usage.Cgroup {
		limit = "its cgroup's memory limit"
	}
	return fmt.Sprintf("controller %s uses %d MiB and accepts jobs only up to half of %s (%d MiB); "+
		"wait for jobs to finish, cancel some, lower jobs.retention, or give the controllers more memory",
		c.config.Name, usage.Used>>20, limit, usage.Limit>>20)
}

// submissionBytes returns the limit on the size of concurrent submissions. Each is copied about ten times on its way
// through the log.
func (c *Controller) submissionBytes() int64 {
	return min(max(c.memory.Usage().Limit/32, 1<<20), 1<<30)
}

func queueUsage(c *Controller) map[string]float64 {
	jobs, bytes := c.store.View().Queued()
	return map[string]float64{"jobs": float64(jobs), "bytes": float64(bytes), "memory": float64(c.memory.Usage().Used)}
}

func queueLimits(c *Controller) map[string]float64 {
	limits := c.config.Jobs
	return map[string]float64{
		"jobs": float64(limits.MaxQueued), "bytes": float64(limits.MaxQueuedBytes), "memory": float64(c.memory.Usage().Most()),
	}
}
