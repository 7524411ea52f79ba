package backfill

// cursor remembers where the search for a request ended: entries before it do not fit,
// so the next equal request, which in a queue is often the next job, starts there.
type cursor struct {
	request
	passed int
	at     pair
}

// find puts the nodes for the request into s.picked. It leaves alone what the first so many
// reservations need, and all bookings.
func (s *scheduler) find(job uint32, r request, passed int) bool {
	if s.unmet.cover(r, 0) || (passed > 0 || s.booked != nil) && s.unmetSpare.cover(r, s.counted(job, passed)) {
		return false
	}
	if s.selector != nil && (s.selects(r) || s.o.NodeScore != nil) {
		return s.selectNow(job, r, passed)
	}
	if s.chooses || s.prefers(job) {
		return s.choose(job, r, passed)
	}
	return s.first(r, passed)
}

// first takes the first nodes of the index that fit.
func (s *scheduler) first(r request, passed int) bool {
	var start pair
	if s.last.request == r && s.last.passed == passed {
		start = s.last.at
	}
	entries, flip := s.nodes.roomy(start, r.need), s.nodes.flip
	set := s.c.Set(r.set)
	s.picked = s.picked[:0]
	for i := range entries {
		n := uint32(entries[i].second)
		if !room(entries[i].first^flip).holds(r.need) || !has(set, n) {
			continue
		}
		if r.more != 0 && !s.c.Suits(n, r.more) || passed > 0 && has(s.awaited, n) && !s.beside(n, r, passed) {
			continue
		}
		if len(s.picked) == 0 {
			s.last.request, s.last.passed, s.last.at = r, passed, entries[i]
			s.nodes.near = cap(s.nodes.entries) - cap(entries) + i
		}
		s.picked = append(s.picked, n)
		if len(s.picked) == int(r.nodes) {
			return true
		}
	}
	if passed > 0 {
		s.unmetSpare.add(r, uint32(passed))
	} else {
		s.unmet.add(r, 0)
	}
	return false
}

// choose looks at every node that has room, where the index alone does not say which is
// used first. What a filter refuses is no failure to remember: it may take another job.
func (s *scheduler) choose(job uint32, r request, passed int) bool {
	var free, unpromised uint32 // nodes that have room: now, and beside what is promised
	set, now, duration := s.c.Set(r.set), s.c.Now, lasting(s.c.Jobs.Limit[job])
	ranks, rank := s.o.ranks() || s.prefers(job), s.ranking(job, r)
	s.picked, s.ranked = s.picked[:0], s.ranked[:0]
	for _, at := range s.nodes.roomy(pair{}, r.need) {
		n, room := uint32(at.second), s.nodes.free(at)
		if !room.holds(r.need) || !has(set, n) || r.more != 0 && !s.c.Suits(n, r.more) {
			continue
		}
		free++
		if !s.beside(n, r, passed) || s.booked != nil && !s.booked.holds(n, r, now, duration) {
			continue
		}
		unpromised++
		switch {
		case s.o.Filter != nil && !s.o.Filter(s.c, job, n):
		case ranks:
			s.ranked = append(s.ranked, rank(n, room))
		default:
			s.picked = append(s.picked, n)
			if len(s.picked) == int(r.nodes) {
				return true
			}
		}
	}
	if len(s.ranked) >= int(r.nodes) {
		for _, at := range leastOf(s.ranked, r.nodes) {
			s.picked = append(s.picked, uint32(at.second))
		}
		return true
	}
	if free < r.nodes {
		s.unmet.add(r, 0)
	} else if unpromised < r.nodes {
		s.unmetSpare.add(r, s.counted(job, passed))
	} else {
		s.filtered = job + 1
	}
	return false
}

// allowed returns the nodes of the job's set that the filter lets it use, of those that are
// large enough.
func (s *scheduler) allowed(job uint32, r request) []uint64 {
	set := s.c.Set(r.set)
	if s.o.Filter == nil {
		return set
	}
	passed := make([]uint64, len(set))
	for n := range uint32(s.c.Nodes.Len()) {
		if has(set, n) && roomOf(s.c.Nodes.CPUs[n], s.c.Nodes.Memory[n]).holds(r.need) && s.o.Filter(s.c, job, n) {
			passed[n/64] |= 1 << (n % 64)
		}
	}
	return passed
}

// counted orders jobs by how much the reservations hinder them. Beside bookings it is the time limit in seconds, and
// otherwise the number of reservations that the job outlasts.
func (s *scheduler) counted(job uint32, passed int) uint32 {
	if s.booked == nil {
		return uint32(passed)
	}
	return s.c.Jobs.Limit[job]
}
