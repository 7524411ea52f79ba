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

// await is keep for a reservation.
func (s *scheduler) await(job uint32, nodes []uint32) {
	s.keep(job, nodes)
	if s.awaited == nil {
		s.awaited = make([]uint64, s.c.SetWords())
	}
	for _, n := range nodes {
		include(s.awaited, n)
	}
}

// keep notes for whom a place is kept on some nodes, and leaves room under its limits.
func (s *scheduler) keep(job uint32, nodes []uint32) {
	if s.reserved == nil {
		s.reserved = make([]uint64, s.c.SetWords())
	}
	for _, n := range nodes {
		s.reserved[n/64] |= 1 << (n % 64)
	}
	limits, amounts := s.c.Limits.Takes(s.c.Jobs.Takes[job])
	if s.kept == nil && len(limits) > 0 {
		s.kept = make([]uint64, len(s.c.Free.Limits))
	}
	for i, limit := range limits {
		s.kept[limit] += amounts[i]
	}
}
