package backfill

import "slices"

// Conservative backfill keeps its word when jobs end early too. What the last plan promised stays booked until it is the
// job's turn; then it gives its place back and gets the first one beside all others, which is no later. Mu'alem and Feitelson
// call that compression.

// promise is a place that the last plan gave to a job that still waits.
type promise struct {
	even request
	division
	job      uint32
	turn     int // its place in the queue of that plan
	at       int64
	duration int64
	booked   bool
	from     int64 // for which it is booked: at, or later if somebody who ends late is in the way
}

// recall lists what was promised, the first to start first: if that one is delayed when they are booked, those after it are
// by no more.
func (s *scheduler) recall() {
	told := &s.c.Promises
	if s.o.Mode != ModeConservative || told.Len() == 0 {
		return
	}
	s.booked, s.chooses = s.newBookings(), true
	for turn, job := range told.Job {
		if s.c.Left(job) == 0 {
			continue
		}
		p := promise{
			even: requestOf(s.c, job), job: job, turn: turn, at: max(told.At[turn], s.c.Now),
			duration: lasting(s.c.Jobs.Limit[job]), division: division{nodes: told.Nodes(turn), shares: told.Shares(turn)},
		}
		valid := p.shares == nil && len(p.nodes) == int(p.even.nodes)
		if x := s.splitterOf(job, p.even); x != nil && len(p.shares) == len(p.nodes) && x.Allows(p.shares) {
			p.division, valid = x.withParts(p.division), true
		}
		if valid && !slices.ContainsFunc(p.nodes, func(n uint32) bool { return !s.allows(job, n) }) {
			s.promises = append(s.promises, p)
		}
	}
	slices.SortStableFunc(s.promises, func(a, b promise) int { return int(min(max(a.at-b.at, -1), 1)) })
}

// repeatPromises applies Options.FixedReservations.
func (s *scheduler) repeatPromises() {
	for i := range s.promises {
		if p := &s.promises[i]; s.c.Left(p.job) > 0 {
			s.rebook(p)
			left := uint32(0)
			if p.booked {
				s.await(p.job, p.nodes)
				s.expect(p.job, p.from, p.nodes, p.shares)
				left = s.c.Left(p.job) - 1
			}
			s.c.Throttle(p.job, left)
		}
	}
	s.promises = nil
}

func (s *scheduler) allows(job, n uint32) bool {
	return has(s.c.Set(s.c.Jobs.Set[job]), n) && (s.o.Filter == nil || s.o.Filter(s.c, job, n))
}

// uphold books what a job must leave alone when its turn comes, and gives back the rest: its own place, and those of jobs
// that it has come ahead of since the last plan.
func (s *scheduler) uphold(job uint32) {
	turn := slices.Index(s.c.Promises.Job, job)
	if turn < 0 {
		turn = s.c.Promises.Len()
	}
	s.giveBack(turn)
	for i := range s.promises {
		if p := &s.promises[i]; p.turn >= turn && !p.booked { // its own too, so that others give way if that must be later
			s.rebook(p)
		}
	}
	s.giveBack(turn + 1)
	s.promises = slices.DeleteFunc(s.promises, func(p promise) bool { return p.job == job })
	if s.promised >= s.o.Reservations { // too many are ahead of those that are left
		s.giveBack(s.c.Promises.Len())
		s.promises = nil
	}
	s.forgetReserved()
	s.impossible.forget()
}

// giveBack gives back the places of those that were ahead of that turn.
func (s *scheduler) giveBack(turn int) {
	for i := range s.promises {
		p := &s.promises[i]
		if !p.booked || p.turn >= turn {
			continue
		}
		for at, n := range p.nodes {
			s.booked.book(n, p.part(at, p.even), p.from, p.duration, given)
		}
		p.booked = false
	}
}

// rebook books a promise, later if it must be, unless its nodes are no longer to be had.
func (s *scheduler) rebook(p *promise) {
	p.from, p.booked = p.at, true
	if p.parts != nil {
		p.from, p.booked = s.booked.earliestOn(&p.division, p.at, p.duration)
	} else if slices.ContainsFunc(p.nodes, func(n uint32) bool { return !s.booked.holds(n, p.even, p.at, p.duration) }) {
		p.from, p.booked = s.booked.earliest(p.even, setOf(p.nodes, s.c.SetWords()), p.duration)
	}
	for i, n := range p.nodes {
		if p.booked {
			s.booked.take(n, p.part(i, p.even), p.from, p.duration)
		}
	}
}
