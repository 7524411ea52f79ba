package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

const modulePrefix = "github.com/rowelhq/rowel/core/"

// newWatchdog returns the watchdog of the controller's loops. A leader's tasks are needed for leading, and the other
// tasks are not; the exceptions are here.
func (c *Controller) newWatchdog() *watchdog.Watchdog {
	limit := max(c.config.Raft.StallTimeout, 5*time.Second)
	loops := &watchdog.Watchdog{
		Limit: limit,
		BoundedWaits: []string{
			modulePrefix + "plugin.(*Plugin).",         // by plugins.deadline
			modulePrefix + "plugin.(*Host).awaitBuild", // by the CPU time of the compilation
			modulePrefix + "internal/nameservice.",
			modulePrefix + "internal/bounded.",
			modulePrefix + "internal/program.",
		},
		// Nearly every loop waits for commits, directly or behind a lock. The core's own checks judge those.
		Excused: func() bool {
			_, ready := c.member.Ready()
			return !ready
		},
	}
	loops.Loop("plugins", watchdog.Leading)
	loops.Loop("scheduler", watchdog.Leading).With(watchdog.Rules{Partners: modulePrefix + "scheduler.(*Scheduler).warm"})
	// It waits for readers and imports, and its disk may be slower than Raft's.
	loops.Loop("history", watchdog.Background).With(watchdog.Rules{Limit: 2 * limit, Partners: modulePrefix + "history."})
	return loops
}

// isStuck reports whether the watchdog has found a loop stuck.
func (c *Controller) isStuck(loop string) bool {
	return slices.ContainsFunc(c.loops.Stalls(), func(s watchdog.Stall) bool { return s.Loop == loop && !s.Slow })
}

// describeStall returns the rest of a sentence that begins with a controller's name.
func describeStall(s watchdog.Stall) string {
	where := ""
	if s.Where != "" {
		where = " in " + s.Where
	}
	duration := time.Since(s.Since).Round(time.Second)
	if s.Slow {
		return fmt.Sprintf("loop %q has been working on one step for %v%s", s.Loop, duration, where)
	}
	return fmt.Sprintf("loop %q has been stuck for %v%s", s.Loop, duration, where)
}

// logStalls logs when a loop gets stuck, and when it goes on, until ctx is done.
func (c *Controller) logStalls(ctx context.Context) error {
	log := c.log.Named("watchdog")
	logged := map[string]watchdog.Stall{}
	for retry.Tick(ctx, faultsEvery) {
		stalls := c.loops.Stalls()
		for loop, before := range logged {
			if !slices.ContainsFunc(stalls, func(s watchdog.Stall) bool { return s.Loop == loop }) {
				log.Info("loop makes progress again", "loop", loop, "duration", time.Since(before.Since).Round(time.Second))
				delete(logged, loop)
			}
		}
		for _, s := range stalls {
			if before, known := logged[s.Loop]; s.Where == "" || (known && before.Slow == s.Slow) {
				continue
			}
			logged[s.Loop] = s
			message := "loop is stuck"
			if s.Slow {
				message = "loop is slow"
			}
			log.Warn(message, "loop", s.Loop, "where", s.Where, "duration", time.Since(s.Since).Round(time.Second))
		}
	}
	return nil
}

// stuckLoops is the metric rowel_loop_stuck.
func stuckLoops(c *Controller) map[string]float64 {
	values := map[string]float64{}
	for _, name := range c.loops.Names() {
		values[name] = 0
	}
	for _, s := range c.loops.Stalls() {
		if !s.Slow {
			values[s.Loop] = 1
		}
	}
	return values
}
