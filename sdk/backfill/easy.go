package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// EASY backfill reserves for the first job that waits for a node. So each partition has a reservation of its own, as
// far as its nodes are not reserved for earlier jobs.
//
// A reservation behind a job without a time limit has no start time, and every job with a limit may pass it. So that
// it does not leave those unprotected, the first of them that has a start time gets a reservation too.
const (
	mostPlaces  = 32
	mostRetries = 8 // searches for such a start time
)

// places are the reservations of ModeEASY.
type places struct {
	list    []reservation // by shadow time
	timed   []uint64      // a node set: those of reservations with a start time
	led     []uint64      // all nodes that the jobs of those reservations may use
	stalled []uint64      // the same for all reservations
	retries int
	settled []bool // by node set: none of its further jobs gets a reservation
}

// passedBy returns how many reservations begin while a job of that run time, in seconds, may still run.
func (p *places) passedBy(now int64, seconds uint32) (count int) {
	for count < len(p.list) && p.list[count].outlasts(now, seconds) {
		count++
	}
	return count
}

// beside reports whether a node has room for a request beside the first so many reservations.
func (s *scheduler) beside(n uint32, r request, passed int) bool {
	for i := range passed {
		if v := &s.places.list[i]; !v.spare[n].holds(r.need) || r.more != 0 && !v.suits(s.c, n, r.more) {
			return false
		}
	}
	return true
}

// mayReserve reports whether a waiting job is the first for any of its nodes.
func (s *scheduler) mayReserve(job uint32) bool {
	p, set := &s.places, s.c.Jobs.Set[job]
	if len(p.list) == 0 || p.settled[set] {
		return len(p.list) == 0
	}
	nodes := s.c.Set(set)
	stalled := subset(nodes, p.stalled)
	p.settled[set] = len(p.list) == mostPlaces || subset(nodes, p.led) || stalled && p.retries == mostRetries
	return !p.settled[set] && (!stalled || s.c.Jobs.Limit[job] != abi.NoLimit)
}

// reserve gives a waiting job a reservation if it may have one, and its reason.
func (s *scheduler) reserve(job uint32, r request) {
	c, p := s.c, &s.places
	if !s.mayReserve(job) {
		c.Skip(job, abi.BecausePriority)
		return
	}
	if len(p.list) == 0 {
		v := s.forecast(job, r, nil)
		if v.nodes != nil { // else nothing that ends would help it
			s.addPlace(v)
			s.lead(job, v.shadow, v.nodes)
		}
		s.expect(job, v.shadow, v.nodes, v.shares)
		return
	}
	taken, retry := p.timed, subset(c.Set(r.set), p.stalled)
	if c.Jobs.Limit[job] == abi.NoLimit {
		taken = s.awaited
	}
	if retry {
		p.retries++
	}
	v := s.forecast(job, r, taken)
	if v.nodes == nil || retry && v.shadow == abi.Never {
		p.settled[r.set] = !retry
		c.Skip(job, abi.BecausePriority)
		return
	}
	s.addPlace(v)
	s.lead(job, v.shadow, v.nodes)
	s.expect(job, v.shadow, v.nodes, v.shares)
}

func (s *scheduler) addPlace(v reservation) {
	p := &s.places
	if p.list == nil {
		words := s.c.SetWords()
		p.timed, p.led, p.stalled = make([]uint64, words), make([]uint64, words), make([]uint64, words)
		p.settled = make([]bool, len(s.c.Sets)/words)
	} else { // the searches so far counted other reservations
		s.forgetReserved()
		s.last = cursor{}
	}
	at := len(p.list)
	for at > 0 && p.list[at-1].shadow > v.shadow {
		at--
	}
	p.list = slices.Insert(p.list, at, v)
}

// lead notes that a job has a reservation, and so is the first for the nodes that it may use.
func (s *scheduler) lead(job uint32, shadow int64, nodes []uint32) {
	p, set := &s.places, s.c.Set(s.c.Jobs.Set[job])
	if unite(p.stalled, set); shadow != abi.Never {
		unite(p.led, set)
		unite(p.timed, setOf(nodes, len(set)))
	}
	s.await(job, nodes)
}
