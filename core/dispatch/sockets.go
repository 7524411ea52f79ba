package dispatch

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// cpusPerSocket returns the CPUs per socket of each of a job's nodes, or nil if each of its shares fits in one socket.
func cpusPerSocket(view *state.View, job *core.Job) []uint32 {
	sizes := make([]uint32, len(job.Placements))
	spansSockets := false
	for i, placement := range job.Placements {
		node := view.Node(placement.Node)
		if node == nil || node.Sockets() == 1 {
			continue
		}
		// Rounded up, or the cores that agent.reserved_cpus leaves over would look like a further socket.
		cores := node.Capacity.CPUs / node.ThreadsPerCore()
		sizes[i] = (cores + node.Sockets() - 1) / node.Sockets() * node.ThreadsPerCore()
		spansSockets = spansSockets || placement.CPUs > sizes[i]
	}
	if !spansSockets {
		return nil
	}
	return sizes
}
