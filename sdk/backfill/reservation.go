package backfill

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// reservation is the place kept for a job that has to wait: the nodes it will
// get at the shadow time, and what each of them has over then.
type reservation struct {
	made   bool
	shadow int64 // Unix milliseconds, or abi.Never
	nodes  []uint32
	shares []abi.Share // nil: equal
	spare  []room      // by node: what a job that is still running at the shadow time may use
	stock  *stock      // what of generic resources; nil: all
}

// unbounded is what nodes have to spare that are not reserved.
const unbounded = ^room(0)

// forecast finds where and when the job could start, if every job runs to its limit, on other nodes than those taken.
// made is false if it never could; if it could now, there may be no nodes.
func (s *scheduler) forecast(job uint32, r request, taken []uint64) (v reservation) {
	if weights := s.reservingWeights(); weights != nil {
		defer s.useWeights(s.useWeights(weights))
	}
	x := s.splitterOf(job, r)
	if x == nil || s.selects(r) { // the search with Select is exhaustive only for equal shares
		v = s.forecastEven(job, r, taken)
	}
	if x != nil && !v.made {
		v = x.forecast(without(x.allowed(), taken))
	}
	return v
}

func (s *scheduler) forecastEven(job uint32, r request, taken []uint64) (v reservation) {
	if s.impossible.cover(r, 0) {
		return v
	}
	set := s.allowed(job, r)
	if taken != nil {
		set = without(set, taken)
	}
	switch {
	case s.selects(r):
		return s.forecastSelected(job, r, set)
	case r.more != 0 && (s.c.Gres.Len() > 0 || s.c.Whole(r.more)):
		v = s.forecastMore(job, r, set)
	default:
		t := newTimeline(r, set, s.c.Free)
		if t.fits >= r.nodes {
			return reservation{made: true}
		}
		if shadow, found := advance(t, s.releases); found {
			v = t.reserve(shadow, s.ranking(job, r))
		}
	}
	if !v.made && s.o.Filter == nil && taken == nil {
		s.impossible.add(r, 0)
	}
	return v
}

// reserve chooses the first-ranking nodes of those that have room by now.
func (t *timeline) reserve(shadow int64, rank ranking) reservation {
	candidates := make([]pair, 0, t.fits)
	v := reservation{made: true, shadow: shadow, spare: make([]room, len(t.free))}
	for n, free := range t.free {
		v.spare[n] = unbounded
		if free.holds(t.need) && has(t.set, uint32(n)) {
			candidates = append(candidates, rank(uint32(n), free))
		}
	}
	for _, at := range leastOf(candidates, t.nodes) {
		n := uint32(at.second)
		v.nodes = append(v.nodes, n)
		v.spare[n] = t.free[n] - t.need
	}
	return v
}

// outlasts reports whether a job of that limit, in seconds, started now, may still run
// at the shadow time.
func (v *reservation) outlasts(now int64, limit uint32) bool {
	return v.made && (limit == abi.NoLimit || endOf(now, limit) > v.shadow)
}

// take uses up what a job that outlasts the shadow time needs of a node.
func (v *reservation) take(n uint32, r request) {
	if v.spare[n] != unbounded {
		v.spare[n] -= r.need
		v.stock.take(n, r.more, v.from(n), forever)
	}
}

// suits reports whether a job that outlasts the shadow time may take what it asks for besides
// CPUs and memory.
func (v *reservation) suits(c *cycle.Cycle, n, demand uint32) bool {
	return v.spare[n] == unbounded || !c.Whole(demand) && v.stock.holds(n, demand, v.from(n), forever)
}

// from returns the time from which a job that starts now matters to the reservation. Its shards are placed at once.
func (v *reservation) from(n uint32) int64 {
	if v.stock != nil && v.stock.c.GPUs(n) != nil {
		return v.stock.c.Now
	}
	return v.shadow
}
