package scheduler

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// Accrual takes a pass over the pending jobs, so it runs seldom, and writes a bounded number of them.
const (
	accrualInterval = time.Second
	accrualPerJob   = 20 * time.Microsecond // added to the interval
	maxAccruals     = 16_384
)

// accrual paces the passes.
type accrual struct {
	next     time.Time // no pass is due before
	deferred bool      // a cycle has left out its pass
}

// accrue applies the limits on the pending jobs that gain age priority.
func (s *Scheduler) accrue(ctx context.Context, view *state.View, out *Outcome) error {
	now, pending := s.clock(), view.Counts().Of(core.JobPending)
	if pending == 0 || !view.Rules().LimitsAccrual() {
		s.accrual.deferred = false
		return nil
	}
	interval := accrualInterval + time.Duration(min(pending, 2_000_000))*accrualPerJob
	if now.Before(s.accrual.next) && s.accrual.next.Sub(now) <= interval { // else the clock was set back
		s.accrual.deferred = true
		return nil
	}
	s.accrual = accrual{next: now.Add(interval)}
	changes := view.Rules().Accrue(view.Pending(), s.clusterTime(view, now), map[cluster.Count]uint64{})
	if len(changes) == 0 {
		return nil
	}
	return s.commit(ctx, core.Plan{Accruals: changes[:min(len(changes), maxAccruals)]}, out)
}
