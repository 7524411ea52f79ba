package rpc

import (
	"github.com/rowelhq/rowel/core"
)

// FromJobIDs converts job IDs to their wire type.
func FromJobIDs(from []core.JobID) []uint64 {
	to := make([]uint64, len(from))
	for i, id := range from {
		to[i] = uint64(id)
	}
	return to
}
