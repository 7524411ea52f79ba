package dispatch

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// threadsPerCore returns the threads per core of each of a job's nodes, or nil if all have one.
func threadsPerCore(view *state.View, job *core.Job) []uint32 {
	threads := make([]uint32, len(job.Placements))
	for i, placement := range job.Placements {
		threads[i] = 1
		if node := view.Node(placement.Node); node != nil {
			threads[i] = node.ThreadsPerCore()
		}
	}
	if !slices.ContainsFunc(threads, func(n uint32) bool { return n > 1 }) {
		return nil
	}
	return threads
}
