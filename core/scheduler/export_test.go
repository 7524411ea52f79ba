package scheduler

// Surveys returns how often the caches of a policy have been filled or refreshed since they were last dropped.
func (s *Scheduler) Surveys(policy Policy) uint64 {
	if p := s.pipelines[policy]; p != nil {
		return p.queue.Updates
	}
	return 0
}
