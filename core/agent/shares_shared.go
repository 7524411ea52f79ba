package agent

import (
	"github.com/rowelhq/rowel/core/agent/internal/topology"
)

// pickShared chooses CPUs for a job that may share them: the least used of those that no job keeps to itself. whole
// is whether the request counts cores.
func (s *shares) pickShared(request topology.Request, whole bool) topology.CPUs {
	users, private, most := map[uint32]int{}, map[uint32]bool{}, 0
	for _, share := range s.held {
		for _, id := range share.GetCpus() {
			users[id]++
			private[id], most = private[id] || !share.GetSharesCpus(), max(most, users[id])
		}
	}
	chosen := map[uint32]bool{}
	var cores []topology.CPUs
	for allowed := 0; allowed <= most && request.Count > 0; allowed++ {
		taken := map[uint32]bool{}
		for _, c := range s.cpus {
			taken[c.ID] = chosen[c.ID] || private[c.ID] || users[c.ID] > allowed
		}
		for _, core := range s.pickUpTo(taken, request, whole) {
			for _, c := range core {
				chosen[c.ID] = true
			}
			cores, request.Count = append(cores, core), request.Count-1
		}
	}
	switch {
	case request.Count > 0:
		return nil
	case whole:
		return s.threadsOf(cores)
	}
	return s.cpus.Filter(func(c topology.CPU) bool { return chosen[c.ID] })
}

// pickUpTo returns as many of the requested cores, or single CPUs, as are not taken.
func (s *shares) pickUpTo(taken map[uint32]bool, request topology.Request, whole bool) (groups []topology.CPUs) {
	if whole {
		request.Count = min(request.Count, s.cpus.FreeCores(taken))
		return s.cpus.PickCores(taken, request)
	}
	request.Count = min(request.Count, len(s.cpus.Filter(func(c topology.CPU) bool { return !taken[c.ID] })))
	for _, c := range s.cpus.Pick(taken, request) {
		groups = append(groups, topology.CPUs{c})
	}
	return groups
}
