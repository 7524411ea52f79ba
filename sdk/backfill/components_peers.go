package backfill

import "slices"

// preemptPeers applies Options.PeerVictims to the whole job. It passes the first component that may preempt peers, and
// its search returns the nodes of all components in order.
func (h *hetJob) preemptPeers() bool {
	c := h.c
	first := slices.IndexFunc(h.jobs, func(job uint32) bool { return len(c.Jobs.Peers) > 0 && c.Jobs.Peers[job] != 0 })
	if h.o.PeerVictims == nil || first < 0 || h.preempted >= mostPreemptions || h.peerSearch().budget <= 0 {
		return false
	}
	all, victims := h.o.PeerVictims(c, h.jobs[first], h.searchPeers)
	nodes := make([][]uint32, len(h.jobs))
	for i, count := range h.counts {
		if len(all) < int(count) {
			return false
		}
		nodes[i], all = all[:count], all[count:]
	}
	return h.evictAll(nodes, func(_ int, n uint32) []uint32 { return h.rowsOn(n, victims) })
}

// searchPeers implements VictimSearch. It finds the shortest prefix by bisection.
func (h *hetJob) searchPeers(rows []uint32) (nodes, victims []uint32) {
	best := h.withPeers(rows)
	for low, high := 0, len(rows); best != nil && low < high; {
		middle := (low + high) / 2
		if bags := h.withPeers(rows[:middle]); bags != nil {
			best, high = bags, middle
		} else {
			low = middle + 1
		}
	}
	return distinctVictims(h.c, best)
}

// withPeers returns the nodes of all components with their victims among some running rows, or nil.
func (h *hetJob) withPeers(rows []uint32) (bags []bag) {
	offered := make([]bool, h.c.Running.Len())
	for _, row := range rows {
		offered[row] = true
	}
	sets, victims := make([][]uint64, len(h.jobs)), make([]map[uint32][]uint32, len(h.jobs))
	for i, job := range h.jobs {
		sets[i] = without(h.allowed(job, h.requests[i]), h.awaited)
		h.peers.budget -= huntCost * int(sizeOf(sets[i]))
		victims[i] = h.hunt(i, sets[i], offered, anyNumber)
	}
	for i, nodes := range h.assignByVictims(sets, victims) {
		for _, n := range nodes {
			bags = append(bags, bag{n, victims[i][n]})
		}
	}
	return bags
}
