package backfill

// permits reports whether the limits leave room to start the job once more, and beside those
// that a place is kept for if they count.
func (s *scheduler) permits(job uint32, beside bool) bool {
	return s.c.Jobs.Takes[job] == 0 || s.leaveRoom(job, beside)
}

func (s *scheduler) leaveRoom(job uint32, beside bool) bool {
	if s.kept == nil || !beside {
		return s.c.Permits(job)
	}
	limits, amounts := s.c.Limits.Takes(s.c.Jobs.Takes[job])
	for i, limit := range limits {
		if s.c.Free.Limits[limit] < amounts[i]+s.kept[limit] {
			return false
		}
	}
	return true
}

// await is keep for a reservation, which also needs room under the job's limits.
func (s *scheduler) await(job uint32, nodes []uint32) {
	s.keep(nodes)
	if s.awaited == nil {
		s.awaited = make([]uint64, s.c.SetWords())
	}
	for _, n := range nodes {
		include(s.awaited, n)
	}
	limits, amounts := s.c.Limits.Takes(s.c.Jobs.Takes[job])
	if s.kept == nil && len(limits) > 0 {
		s.kept = make([]uint64, len(s.c.Free.Limits))
	}
	for i, limit := range limits {
		s.kept[limit] += amounts[i]
	}
}

// keep notes that a place is kept for a job on some nodes.
func (s *scheduler) keep(nodes []uint32) {
	if s.reserved == nil {
		s.reserved = make([]uint64, s.c.SetWords())
	}
	for _, n := range nodes {
		include(s.reserved, n)
	}
}
