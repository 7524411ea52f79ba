package scheduler

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/state"
)

const warmInterval = time.Minute

// Standby keeps a follower's caches of a long queue warm while Run is not running, until ctx is done. Building them
// would delay a new leader's first cycle by seconds, at a time when all agents reconnect. It calls no policy and
// proposes nothing. It also releases the cache of Explain and Estimates once they are no longer called. It may run
// concurrently with Run, but not with Cycle.
func (s *Scheduler) Standby(ctx context.Context) error {
	for retry.Sleep(ctx, warmInterval) {
		s.ranking.Expire()
		if s.active.TryLock() {
			s.warm(s.view())
			s.active.Unlock()
		}
	}
	return nil
}

func (s *Scheduler) warm(view *state.View) {
	if view.Counts().Of(core.JobPending) <= uint64(s.config.MaxJobs) {
		clear(s.pipelines)
		return
	}
	assignments, release := s.assign(view)
	defer release()
	pipelines := make(map[Policy]*pipeline, len(assignments))
	for _, a := range assignments {
		pipelines[a.policy] = s.pipelineOf(a.policy)
		queue := &pipelines[a.policy].queue
		queue.Update(s.scopeOf(a, view, s.clock()))
		queue.Lines()
	}
	s.pipelines = pipelines
}
