package agent

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// survivorsInterval is how often processes that survived SIGKILL are looked for again.
const survivorsInterval = 2 * time.Second

// survivors follows the processes of finished jobs that could not be killed. The leader resumes the node once a heartbeat says
// that they are gone.
type survivors struct {
	clear  func() error
	logger hclog.Logger
	wake   chan struct{}

	mu        sync.Mutex // guards all below
	suspected uint64     // counts the reasons to look
	cleared   uint64     // the value of suspected before the last search that found none
}

func newSurvivors(s *spool.Spool, logger hclog.Logger) *survivors {
	return &survivors{
		clear: func() error { return shim.ClearSurvivors(s) }, logger: logger, wake: make(chan struct{}, 1), suspected: 1,
	}
}

// suspect makes areGone false until a new search has found none.
func (s *survivors) suspect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspected++
	raise(s.wake)
}

func (s *survivors) areGone() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cleared == s.suspected
}

// watch searches until ctx is done.
func (s *survivors) watch(ctx context.Context) {
	for found := false; ctx.Err() == nil; {
		s.mu.Lock()
		suspected := s.suspected
		s.mu.Unlock()

		err := s.clear()
		if err != nil {
			if !found {
				s.logger.Warn("a finished job still has processes, killing them again until they are gone", "error", err)
			}
			found = true
			retry.Sleep(ctx, survivorsInterval)
			continue
		}
		if found {
			s.logger.Info("the processes of finished jobs are gone")
		}
		found = false
		s.mu.Lock()
		s.cleared = suspected
		s.mu.Unlock()
		chans.Await(ctx, s.wake)
	}
}
