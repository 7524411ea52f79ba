package backfill

import "github.com/rowelhq/rowel/sdk/cycle"

// mostPreemptions bounds for how many jobs others make way in one cycle: the next one comes soon.
const mostPreemptions = 100

// levelsAbove returns for whose jobs others may make way, nil if for nobody's.
func levelsAbove(c *cycle.Cycle) []bool {
	words, any := (c.Levels.Len()+63)/64, false
	above := make([]bool, c.Levels.Len())
	for i, over := range c.Levels.Over {
		above[i/words] = above[i/words] || over != 0
		any = any || over != 0
	}
	if !any {
		return nil
	}
	return above
}

// preempt has others make way for a job, or keeps its place where they are doing so, but not on
// nodes that are kept for those ahead of it.
func (s *scheduler) preempt(job uint32, r request) bool {
	if s.above == nil || !s.above[s.c.Jobs.Level[job]] || s.preempted >= mostPreemptions {
		return false
	}
	asked := attempt{request: r, level: s.c.Jobs.Level[job]}
	if s.c.Splittable(job) {
		asked.split = s.c.Jobs.Split[job]
	}
	if s.vain[asked] {
		return false
	}
	d, victims := s.fewestVictims(job, r)
	if d.nodes == nil || !s.evict(job, r, d, victims) {
		if s.vain == nil {
			s.vain = map[attempt]bool{}
		}
		s.vain[asked] = s.o.Filter == nil && s.o.Victims == nil && !s.selector.refused(job)
		return false
	}
	return true
}

// attempt is what decides whether preemption can make room for a job.
type attempt struct {
	request
	level, split uint32
}

// fewestVictims prefers equal shares, unless unequal ones preempt cheaper or fewer jobs.
func (s *scheduler) fewestVictims(job uint32, r request) (d division, victims []uint32) {
	d.nodes, victims = s.victims(job, r)
	x := s.splitterOf(job, r)
	if x == nil || s.o.Victims != nil || d.nodes != nil && len(victims) == 0 {
		return d, victims
	}
	scattered, fewer := x.victims(withoutDivided(s.c, without(x.allowed(), s.reserved), r.more))
	if scattered.nodes != nil && (d.nodes == nil || priceOf(s.c, fewer) < priceOf(s.c, victims)) {
		return scattered, fewer
	}
	return d, victims
}

// evict proposes a preemption and books the resources that the job will get.
func (s *scheduler) evict(job uint32, r request, d division, victims []uint32) bool {
	nodes := d.nodes
	s.before = s.before[:0]
	for _, n := range nodes {
		s.before = append(s.before, roomOf(s.c.Free.CPUs[n], s.c.Free.Memory[n]))
	}
	if !s.c.PreemptShares(job, nodes, d.shares, victims) {
		return false
	}
	for i, n := range nodes {
		free := roomOf(s.c.Free.CPUs[n], s.c.Free.Memory[n])
		s.shrink(n, s.before[i], free)
		if s.booked != nil {
			s.giveBack(len(s.promises))
			s.booked.take(n, request{need: s.before[i] - free}, s.c.Now, lasting(s.c.Jobs.Limit[job]))
		}
	}
	if s.o.Mode == ModeStrict {
		s.blocked.close(r.set, s.c.Sets, s.c.SetWords())
	}
	s.preempted++
	s.keep(nodes)
	return true
}

func (s *scheduler) victims(job uint32, r request) (nodes, victims []uint32) {
	if s.o.Victims != nil {
		return s.o.Victims(s.c, job)
	}
	set := without(s.allowed(job, r), s.reserved)
	if s.selects(r) {
		set = s.selectPreemptible(job, r, set)
	}
	return victimsIn(s.c, job, set)
}
