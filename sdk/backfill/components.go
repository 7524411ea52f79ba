package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// mostSearches bounds the heterogeneous jobs for which one cycle examines all nodes in vain. Those behind them wait.
const mostSearches = 256

// hetJob is the components of a heterogeneous job, which get different nodes at the same time.
type hetJob struct {
	*scheduler
	jobs     []uint32
	requests []request
	counts   []uint32 // of their nodes
}

// visitComponent schedules a heterogeneous job when the queue reaches the last of its components. So a small component of
// high priority does not advance the others.
func (s *scheduler) visitComponent(jobs []uint32) {
	if s.visited == nil {
		s.visited = map[uint32]int{}
	}
	s.visited[jobs[0]]++
	if s.visited[jobs[0]] != len(jobs) {
		return
	}
	h := hetJob{scheduler: s, jobs: jobs}
	for _, job := range jobs {
		if len(s.promises) > 0 {
			s.uphold(job)
		}
		h.requests, h.counts = append(h.requests, requestOf(s.c, job)), append(h.counts, s.c.Jobs.Nodes[job])
	}
	h.consider()
}

func (h *hetJob) consider() {
	passes := func(job uint32) bool { return h.places.passedBy(h.c.Now, h.runTimes[job]) > 0 }
	switch {
	case slices.Contains(h.counts, 0):
		h.c.SkipAll(h.jobs, abi.BecauseResources)
	case h.o.Mode == ModeStrict && slices.ContainsFunc(h.requests, func(r request) bool { return h.blocked.holds(r.set) }):
		for i, job := range h.jobs {
			h.standBehind(job, h.requests[i])
		}
	case !h.permits(false):
		h.c.SkipAll(h.jobs, abi.BecauseLimit)
	case h.searches >= mostSearches, !h.permits(h.booked != nil || slices.ContainsFunc(h.jobs, passes)):
		h.c.SkipAll(h.jobs, abi.BecausePriority)
	case h.start(), h.preempt():
	default:
		h.wait()
		for _, job := range h.jobs {
			h.selector.explain(job)
		}
	}
}

// permits is scheduler.permits for all components together.
func (h *hetJob) permits(beside bool) bool {
	needed := map[uint32]uint64{}
	for _, job := range h.jobs {
		limits, amounts := h.c.Limits.Takes(h.c.Jobs.Takes[job])
		for i, limit := range limits {
			needed[limit] += amounts[i]
			kept := uint64(0)
			if beside && h.kept != nil {
				kept = h.kept[limit]
			}
			if h.c.Free.Limits[limit] < needed[limit]+kept {
				return false
			}
		}
	}
	return true
}

// start proposes all components if they have room now beside the reservations.
func (h *hetJob) start() bool {
	c, passed := h.c, make([]int, len(h.jobs))
	for i, job := range h.jobs {
		passed[i] = h.places.passedBy(c.Now, h.runTimes[job])
		if !h.find(job, h.requests[i], passed[i]) { // which remembers failures
			return false
		}
	}
	free := func(n uint32) room { return roomOf(c.Free.CPUs[n], c.Free.Memory[n]) }
	sets, awake := make([][]uint64, len(h.jobs)), make([][]uint64, len(h.jobs))
	for i, job := range h.jobs {
		r := h.requests[i]
		sets[i] = slices.Clone(h.allowed(job, r))
		for n := range members(sets[i]) {
			if !free(n).holds(r.need) || !c.Suits(n, r.more) {
				exclude(sets[i], n)
			}
		}
		h.excludeReserved(sets[i], job, r, passed[i])
		awake[i] = without(sets[i], without(sets[i], c.Set(r.set+h.awake)))
	}
	nodes := h.assign(awake, c.Now, h.rankingBy(free))
	if nodes == nil && h.awake > 0 {
		nodes = h.assign(sets, c.Now, h.rankingBy(free))
	}
	if nodes == nil {
		h.searches++
		return false
	}
	for i, job := range h.jobs {
		h.allocate(job, h.requests[i], division{nodes: nodes[i]}, passed[i])
	}
	return true
}

// rankingBy ranks the nodes for each component by what they have free.
func (h *hetJob) rankingBy(free func(n uint32) room) func(int, uint32) pair {
	rankings := make([]ranking, len(h.jobs))
	for i, job := range h.jobs {
		rankings[i] = h.ranking(job, h.requests[i])
	}
	return func(i int, n uint32) pair { return rankings[i](n, free(n)) }
}

// assign chooses each component's nodes from its set for a start at a time, or returns nil.
func (h *hetJob) assign(sets [][]uint64, at int64, rank func(int, uint32) pair) (nodes [][]uint32) {
	sets = slices.Clone(sets)
	owned, selected := match(sets, h.counts, rank), make([]uint64, h.c.SetWords())
	for i, job := range h.jobs {
		if owned == nil || !h.selects(h.requests[i]) {
			continue
		}
		others, offered := make([]uint64, len(selected)), sets[i]
		for _, set := range owned {
			unite(others, set)
		}
		// Select first chooses freely. If that leaves the others too little, it must leave them what they have.
		for _, excluded := range [][]uint64{selected, without(others, owned[i])} {
			from := &Candidates{Set: without(offered, excluded), At: at, rank: func(n uint32) pair { return rank(i, n) }}
			sets[i] = setOf(h.callSelect(job, from).Nodes, len(selected))
			if owned = match(sets, h.counts, rank); owned != nil {
				break
			}
		}
		unite(selected, sets[i])
	}
	for _, set := range owned {
		nodes = append(nodes, slices.Collect(members(set)))
	}
	return nodes
}

// preempt has others make way for all components, or keeps their places where they are doing so.
func (h *hetJob) preempt() bool {
	c := h.c
	mayPreempt := func(job uint32) bool { return h.above[c.Jobs.Level[job]] }
	if h.above == nil || h.preempted >= mostPreemptions || !slices.ContainsFunc(h.jobs, mayPreempt) {
		return false
	}
	sets, victims := make([][]uint64, len(h.jobs)), make([]map[uint32][]uint32, len(h.jobs))
	for i := range h.jobs {
		sets[i], victims[i] = h.preemptible(i)
	}
	nodes := h.assign(sets, c.Now, func(i int, n uint32) pair { return pair{uint64(len(victims[i][n])), h.tie(n)} })
	if nodes == nil {
		h.searches++
		return false
	}
	for i, job := range h.jobs {
		var bags []bag
		for _, n := range nodes[i] { // an earlier component may have preempted the same job
			bags = append(bags, bag{n, slices.DeleteFunc(slices.Clone(victims[i][n]), c.Leaving)})
		}
		_, rows := distinctVictims(c, bags)
		if !h.evict(job, h.requests[i], division{nodes: nodes[i]}, rows) {
			c.Withdraw(job)
			return false
		}
	}
	return true
}

// preemptible returns the nodes that preemption can free for a component, and the victims on each.
func (h *hetJob) preemptible(i int) ([]uint64, map[uint32][]uint32) {
	job, r := h.jobs[i], h.requests[i]
	set, victims, most := without(h.allowed(job, r), h.reserved), map[uint32][]uint32{}, anyNumber
	var chosen, rows []uint32
	if h.o.Victims != nil {
		most = 0 // besides those that it names
		if h.above[h.c.Jobs.Level[job]] {
			chosen, rows = h.o.Victims(h.c, job)
		}
	}
	search := hunt{c: h.c, job: job, alone: h.c.Whole(r.more)}
	for n := range members(set) {
		needed, frees := search.on(n, most)
		victims[n] = slices.Clone(needed)
		if !frees {
			exclude(set, n)
		}
	}
	for _, n := range chosen {
		include(set, n)
		victims[n] = slices.DeleteFunc(slices.Clone(h.c.On(n)), func(on uint32) bool {
			return !slices.ContainsFunc(rows, func(row uint32) bool { return h.c.Running.Job[row] == h.c.Running.Job[on] })
		})
	}
	return set, victims
}
