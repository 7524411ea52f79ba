package automation

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// stepTolerance is the largest step of the system clock that deadlines count as time.
const stepTolerance = time.Second

// clockStepped reports whether the system clock was set between two readings.
func clockStepped(before, now time.Time) bool {
	return (now.Round(0).Sub(before.Round(0)) - now.Sub(before)).Abs() > stepTolerance
}

// restartDeadlines has the automation count from now, as after a failover.
func (r *Runner) restartDeadlines(now time.Time) {
	r.idle.began, r.timer, r.futureSteps = now, now, nil
	r.notBefore, r.paid = time.Time{}, time.Time{}
}

// powerStep identifies a step of a node. Its time does not, because leaders up to 0.4.0 pause cluster time while it is ahead.
type powerStep struct {
	state core.PowerState
	run   string
	since int64
}

// futureStep is a step that is dated later than this leader's clock.
type futureStep struct {
	powerStep
	seen int64
}

// startOf returns the date of a node's step or, while that is in the future, when the runner first saw the step.
func (r *Runner) startOf(node string, step powerStep, now time.Time) int64 {
	if step.since <= now.UnixMilli() {
		return step.since
	}
	if r.futureSteps[node].powerStep != step {
		lazymap.Set(&r.futureSteps, node, futureStep{step, now.UnixMilli()})
	}
	return r.futureSteps[node].seen
}
