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
	case h.start(), h.preempt(), h.preemptPeers():
	default:
		h.wait()
		for _, job := range h.jobs {
			h.explain(job)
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
	order := make([]uint32, len(h.jobs)) // the largest first, since they have the fewest acceptable sets
	for i := range order {
		order[i] = uint32(i)
	}
	SortBy(order, func(i uint32) int64 { return int64(h.counts[i]) })
	for _, position := range order {
		i, job := int(position), h.jobs[position]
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

// preempt has others be preempted for all components, or keeps their places where they are doing so.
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
	nodes := h.assignByVictims(sets, victims)
	if nodes == nil {
		h.searches++
		return false
	}
	return h.evictAll(nodes, func(i int, n uint32) []uint32 { return victims[i][n] })
}

// assignByVictims is assign for a start now, on the nodes with the cheapest victims.
func (h *hetJob) assignByVictims(sets [][]uint64, victims []map[uint32][]uint32) [][]uint32 {
	return h.assign(sets, h.c.Now, func(i int, n uint32) pair { return pair{priceOf(h.c, victims[i][n]), h.tie(n)} })
}

// evictAll proposes the preemptions of all components, given the victims on each of their nodes.
func (h *hetJob) evictAll(nodes [][]uint32, victims func(i int, n uint32) []uint32) bool {
	c, before := h.c, len(h.c.Plan().Victims)
	for i, job := range h.jobs {
		var bags []bag
		for _, n := range nodes[i] { // an earlier component may have preempted the same job
			bags = append(bags, bag{n, slices.DeleteFunc(slices.Clone(victims(i, n)), c.Leaving)})
		}
		_, rows := distinctVictims(c, bags)
		if !h.evict(job, h.requests[i], division{nodes: nodes[i]}, rows) {
			c.Withdraw(job)
			return false
		}
	}
	if len(c.Plan().Victims) == before { // only a reservation keeps the nodes from other policies
		h.expectAll(h.lastExit(nodes), nodes)
	}
	return true
}

// lastExit returns when the jobs that are ending on the nodes are gone at the latest.
func (h *hetJob) lastExit(nodes [][]uint32) int64 {
	at, running := h.c.Now, &h.c.Running
	for _, n := range slices.Concat(nodes...) {
		for _, row := range h.c.On(n) {
			if running.Ending[row] != 0 {
				at = max(at, running.End[row])
			}
		}
	}
	return at
}

// preemptible returns the nodes that preemption can free for a component, and the victims on each.
func (h *hetJob) preemptible(i int) ([]uint64, map[uint32][]uint32) {
	job := h.jobs[i]
	set, most := without(h.allowed(job, h.requests[i]), h.reserved), anyNumber
	var chosen, rows []uint32
	if h.o.Victims != nil {
		most = 0 // besides those that it names
		if h.above[h.c.Jobs.Level[job]] {
			chosen, rows = h.o.Victims(h.c, job)
		}
	}
	victims := h.hunt(i, set, nil, most)
	for _, n := range chosen {
		include(set, n)
		victims[n] = h.rowsOn(n, rows)
	}
	return set, victims
}

// hunt returns a component's victims on each node of a set, and removes the nodes that so many cannot free.
func (h *hetJob) hunt(i int, set []uint64, peers []bool, most int) map[uint32][]uint32 {
	search, victims := hunt{c: h.c, job: h.jobs[i], alone: h.c.Whole(h.requests[i].more), peers: peers}, map[uint32][]uint32{}
	for n := range members(set) {
		needed, frees := search.on(n, most)
		victims[n] = slices.Clone(needed)
		if !frees {
			exclude(set, n)
		}
	}
	return victims
}

// rowsOn returns the rows on a node of the jobs that have any of the given rows.
func (h *hetJob) rowsOn(n uint32, rows []uint32) []uint32 {
	return slices.DeleteFunc(slices.Clone(h.c.On(n)), func(on uint32) bool {
		return !slices.ContainsFunc(rows, func(row uint32) bool { return h.c.Running.Job[row] == h.c.Running.Job[on] })
	})
}
