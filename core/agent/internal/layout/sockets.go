package layout

import (
	"slices"

	"github.com/rowelhq/rowel/core/wire"
)

// spreadOverSockets returns as many of the free CPUs as a measured part has, taken from the sockets as the step's
// distribution says. Less used CPUs still come first, on whichever socket they are.
func (o *offer) spreadOverSockets(part *Part) []uint32 {
	need, run := len(part.CPUs), o.cpusPerTurn(part)
	if run >= need || need == len(o.freeCPUs) {
		return part.CPUs
	}
	var chosen []uint32
	for free := o.freeCPUs; len(chosen) < need; {
		equal := o.leastUsed(free)
		free = free[len(equal):]
		for sockets := o.bySocket(equal); len(sockets) > 0 && len(chosen) < need; {
			restOfRun := run - len(chosen)%run // a socket that runs out leaves that to the next
			count := min(restOfRun, need-len(chosen), len(sockets[0]))
			chosen = append(chosen, sockets[0][:count]...)
			if left := sockets[0][count:]; len(left) > 0 {
				sockets = append(sockets, left)
			}
			sockets = sockets[1:]
		}
	}
	return chosen
}

// cpusPerTurn returns how many CPUs a part takes from one socket before it turns to the next.
func (o *offer) cpusPerTurn(part *Part) int {
	distribution := o.demand.request.GetSocketDistribution()
	// The pool does not know the sockets of GPUs. CPUs and GPUs that are both taken in order tend to be close.
	someGPUs := part.ownGPUs && len(part.GPUs) < len(o.gpus)
	switch {
	case len(o.Sockets) != len(o.cpus), distribution == wire.SocketDistribution_SOCKET_DISTRIBUTION_BLOCK:
		return len(part.CPUs)
	case distribution == wire.SocketDistribution_SOCKET_DISTRIBUTION_FULL_CYCLIC:
		return int(o.ThreadsPerCore)
	case someGPUs:
		return len(part.CPUs)
	}
	cores := ceilDiv(uint64(len(part.CPUs)), uint64(o.ThreadsPerCore))
	coresPerTask := ceilDiv(cores, uint64(max(1, o.tasks)))
	return int(coresPerTask) * int(o.ThreadsPerCore)
}

// leastUsed returns the start of a list from usableCPUs, as far as the CPUs have equally many users.
func (o *offer) leastUsed(free []uint32) []uint32 {
	unit := o.demand.cpuUnit(o.node)
	users := func(i int) (sum int) {
		for _, position := range free[i : i+unit] {
			sum += o.cpus[position].users
		}
		return sum
	}
	end := unit
	for end < len(free) && users(end) == users(0) {
		end += unit
	}
	return free[:end]
}

// bySocket splits ascending positions into those of each socket. It splits no core that the step takes whole.
func (o *offer) bySocket(positions []uint32) (sockets [][]uint32) {
	unit := uint32(o.demand.cpuUnit(o.node))
	socketOf := func(position uint32) uint32 { return o.Sockets[position-position%unit] }
	for len(positions) > 0 {
		first := socketOf(positions[0])
		end := slices.IndexFunc(positions, func(position uint32) bool { return socketOf(position) != first })
		if end < 0 {
			end = len(positions)
		}
		sockets = append(sockets, positions[:end])
		positions = positions[end:]
	}
	return sockets
}
