package scheduler

import "context"

// Step is Cycle as Run calls it after a log entry: not forced.
func (s *Scheduler) Step(ctx context.Context) (Outcome, error) { return s.cycle(ctx, s.view(), false) }

// Surveys returns how often the caches of a policy have been filled or refreshed since they were last dropped.
func (s *Scheduler) Surveys(policy Policy) uint64 {
	if p := s.pipelines[policy]; p != nil {
		return p.queue.Updates
	}
	return 0
}

// ScoreInBackground makes Step treat scores as Run does, and returns what ends that.
func (s *Scheduler) ScoreInBackground() (stop func()) {
	s.scorer.Background = true
	return s.scorer.Stop
}
