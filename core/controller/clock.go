package controller

import (
	"context"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/wallclock"
)

// clocks keep a step of the system clock out of what a controller stores.
type clocks struct {
	// cluster stamps log entries. Cluster time never goes back, so a step that it follows can slow it down for twice as long.
	cluster *wallclock.Clock
	// strict dates certificates, which are valid from five minutes earlier, and decides what is old enough to delete.
	strict *wallclock.Clock
}

func newClocks() clocks {
	return clocks{cluster: wallclock.New(2 * time.Hour), strict: wallclock.New(time.Minute)}
}

// watchClock logs steps until ctx is done. It also reads the clocks often enough for them to tell when a step began.
func (c *Controller) watchClock(ctx context.Context) error {
	for stepped := false; retry.Tick(ctx, time.Second); {
		c.clocks.cluster.Step()
		before, step := stepped, c.clocks.strict.Step()
		if stepped = step != 0; stepped && !before {
			c.log.Warn("system clock stepped", "step", step.Round(time.Second))
		} else if before && !stepped {
			c.log.Info("system clock is steady again")
		}
	}
	return nil
}

// clockWarning returns "" unless the system clock was stepped recently.
func (c *Controller) clockWarning() string {
	step := c.clocks.strict.Step()
	if step == 0 {
		return ""
	}
	return fmt.Sprintf("the system clock of controller %s was stepped by %v: correct it, or restart the controller if it is right",
		c.config.Name, step.Round(time.Second))
}

// pruningTime is the time by which job history ages. The clock may be wrong after a boot, so until it has had time to be
// corrected, the newest log entry bounds it.
func (c *Controller) pruningTime() time.Time {
	now, stamped := c.clocks.strict.Now(), c.store.View().Time()
	if time.Since(c.startedAt) < wallclock.SettleTime && stamped.Before(now) {
		return time.Unix(max(stamped.Unix(), 0), 0)
	}
	return now
}
