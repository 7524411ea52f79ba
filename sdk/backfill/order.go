package backfill

import "slices"

// SortBy sorts rows by priority, highest first, and keeps the order of equal ones. In WebAssembly it is much faster
// than a comparison sort of a long list.
func SortBy(rows []uint32, priority func(row uint32) int64) {
	pairs := make([]pair, len(rows))
	for i, row := range rows {
		pairs[i] = pair{descending(priority(row)), uint64(i)<<32 | uint64(row)}
	}
	pairs, _ = sortPairs(pairs, make([]pair, len(pairs)))
	for i := range pairs {
		rows[i] = uint32(pairs[i].second)
	}
}

// startExpress applies Options.Express, and returns the rest of the queue. Beside preemption, an express job could
// take the resources that were freed for another.
func (s *scheduler) startExpress(queue []uint32) []uint32 {
	c, o := s.c, &s.o
	if o.Express == nil || o.Mode != ModeEASY || s.above != nil || o.PeerVictims != nil {
		return queue
	}
	for _, job := range queue[:s.firstTier(queue)] {
		r := requestOf(c, job)
		for more := r.nodes > 0 && c.Left(job) > 0 && c.ComponentsOf(job) == nil && o.Express(c, job); more; {
			more = c.Permits(job) && s.start(job, r, 0) && c.Left(job) > 0
		}
	}
	return slices.DeleteFunc(queue, func(job uint32) bool { return c.Left(job) == 0 })
}

// firstTier returns the number of jobs at the head of the queue that byTier ranks alike.
func (s *scheduler) firstTier(queue []uint32) (end int) {
	ranks, levels := levelRanks(&s.c.Levels), s.c.Jobs.Level
	for end < len(queue) && ranks[levels[queue[end]]] == ranks[levels[queue[0]]] {
		end++
	}
	return end
}

// followOrder schedules each tier of the queue by Options.Order.
func (s *scheduler) followOrder(queue []uint32) {
	c := s.c
	waiting := make([]bool, c.Jobs.Len())
	var pending []uint32
	defer func() { c.ReportOrder(pending...) }()
	try := func(job, starts uint32) {
		left := c.Left(job)
		if left == 0 || waiting[job] {
			return
		}
		s.visit(job, starts)
		waiting[job] = c.Left(job) == left
		if waiting[job] {
			pending = append(pending, job)
		}
	}
	for len(queue) > 0 {
		end := s.firstTier(queue)
		for job := range s.o.Order(c, slices.Clone(queue[:end])) {
			try(job, 1)
		}
		for _, job := range queue[:end] {
			try(job, c.Left(job))
		}
		queue = queue[end:]
	}
}
