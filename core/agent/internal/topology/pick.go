package topology

import (
	"slices"
)

// Request says which CPUs a job wants.
type Request struct {
	Count     int      // of threads, or of cores for PickCores
	PerSocket int      // preferred maximum on one socket; 0: none
	Near      []uint32 // the NUMA node of each of the job's GPUs
}

// Pick chooses free CPUs: near the job's GPUs, in as few NUMA nodes and cores as possible, and in the fullest of those
// that have room, so that large free areas stay intact. It returns nil if too few are free.
func (cpus CPUs) Pick(taken map[uint32]bool, r Request) CPUs {
	return pick(cpus.Filter(func(c CPU) bool { return !taken[c.ID] }), r)
}

// PickCores is Pick for cores of which no thread is taken. It returns the threads of each core.
func (cpus CPUs) PickCores(taken map[uint32]bool, r Request) (cores []CPUs) {
	threads := map[uint32]CPUs{}
	var first CPUs
	for _, core := range cpus.groups(coreOf) {
		if core.taken(taken) == 0 {
			first, threads[core[0].ID] = append(first, core[0]), core
		}
	}
	for _, c := range pick(first, r) {
		cores = append(cores, threads[c.ID])
	}
	return cores
}

// FreeCores returns the number of cores of which no thread is taken.
func (cpus CPUs) FreeCores(taken map[uint32]bool) (count int) {
	for _, core := range cpus.groups(coreOf) {
		if core.taken(taken) == 0 {
			count++
		}
	}
	return count
}

func (cpus CPUs) taken(taken map[uint32]bool) (count int) {
	for _, c := range cpus {
		if taken[c.ID] {
			count++
		}
	}
	return count
}

func pick(free CPUs, r Request) CPUs {
	if len(free) < r.Count {
		return nil
	}
	chosen := map[uint32]bool{}
	take := func(from CPUs, count int) {
		from = from.Filter(func(c CPU) bool { return !chosen[c.ID] })
		for _, c := range compact(from, min(count, r.Count-len(chosen), len(from))) {
			chosen[c.ID] = true
		}
	}
	isNear := func(c CPU) bool { return slices.Contains(r.Near, c.NUMA) }
	sockets := free.groups(socketOf)
	if r.PerSocket > 0 && r.PerSocket < r.Count {
		slices.SortStableFunc(sockets, func(a, b CPUs) int {
			return len(b.Filter(isNear))*len(free) + len(b) - len(a.Filter(isNear))*len(free) - len(a)
		})
		for _, socket := range sockets {
			take(socket.Filter(isNear), r.PerSocket)
			take(socket, r.PerSocket-socket.taken(chosen))
		}
	}
	for _, node := range slices.Compact(slices.Sorted(slices.Values(r.Near))) {
		local := free.Filter(func(c CPU) bool { return c.NUMA == node })
		gpus := len(slices.DeleteFunc(slices.Clone(r.Near), func(n uint32) bool { return n != node }))
		take(local, r.Count*gpus/len(r.Near)-local.taken(chosen))
	}
	take(free.Filter(isNear), r.Count)
	for _, socket := range sockets {
		if len(r.Near) > 0 && socket.taken(chosen) > 0 {
			take(socket, r.Count)
		}
	}
	take(free, r.Count)
	return free.Filter(func(c CPU) bool { return chosen[c.ID] })
}

// compact returns count of the free CPUs, which must be enough.
func compact(free CPUs, count int) CPUs {
	if count <= 0 {
		return nil
	}
	if node := smallestWith(free.groups(numaOf), count); node != nil {
		return fill(node, count, coreOf)
	}
	return fill(free, count, socketOf, numaOf, coreOf)
}

// fill takes the largest groups of the first level until one group holds the rest, and descends into that.
func fill(free CPUs, count int, levels ...func(CPU) uint64) (chosen CPUs) {
	if len(levels) == 0 {
		return free[:count]
	}
	groups := free.groups(levels[0])
	slices.SortStableFunc(groups, func(a, b CPUs) int { return len(b) - len(a) })
	for len(groups[0]) < count-len(chosen) {
		chosen, groups = append(chosen, groups[0]...), groups[1:]
	}
	return append(chosen, fill(smallestWith(groups, count-len(chosen)), count-len(chosen), levels[1:]...)...)
}

func smallestWith(groups []CPUs, count int) (best CPUs) {
	for _, group := range groups {
		if len(group) >= count && (best == nil || len(group) < len(best)) {
			best = group
		}
	}
	return best
}

// Defragment returns the moves, from one CPU ID to another, after which this many cores are entirely free. It packs
// the threads of partly used cores together, within a NUMA node where it can. ok is false if no moves suffice.
func (cpus CPUs) Defragment(taken map[uint32]bool, cores int) (moves map[uint32]CPU, ok bool) {
	var partial []CPUs
	for _, core := range cpus.groups(coreOf) {
		if used := core.taken(taken); used == 0 {
			cores--
		} else if used < len(core) {
			partial = append(partial, core)
		}
	}
	if cores > len(partial) {
		return nil, false
	}
	slices.SortStableFunc(partial, func(a, b CPUs) int { return a.taken(taken) - b.taken(taken) })
	vacated := partial[:max(0, cores)]
	room := slices.Concat(partial[len(vacated):]...).Filter(func(c CPU) bool { return !taken[c.ID] })
	moves = map[uint32]CPU{}
	for _, from := range slices.Concat(vacated...).Filter(func(c CPU) bool { return taken[c.ID] }) {
		if len(room) == 0 {
			return nil, false
		}
		to := max(0, slices.IndexFunc(room, func(c CPU) bool { return c.NUMA == from.NUMA }))
		moves[from.ID] = room[to]
		room = slices.Delete(room, to, to+1)
	}
	return moves, true
}
