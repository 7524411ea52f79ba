package cluster

import (
	"cmp"
	"iter"

	"github.com/rowelhq/rowel/core"
)

// IMEXChannels is the set of IMEX channels in use. A channel joins the GPU memory of all processes that open it on any node,
// so a job has its own in the whole cluster, and the same on each of its nodes. Channel 0 is left to programs outside jobs.
type IMEXChannels map[uint32]bool

// IMEXChannelsOf returns the channels of some allocated jobs.
func IMEXChannelsOf(jobs iter.Seq[*core.Job], node func(name string) *core.Node) IMEXChannels {
	used := IMEXChannels{}
	for job := range jobs {
		if channel := job.PlacedBy().IMEXChannel; channel != 0 {
			used[channel] = true
			continue
		}
		for _, placement := range job.Placements { // it may have started before its nodes reported their channels
			if n := node(placement.Node); n != nil && n.IMEXChannels > 0 {
				used[core.DefaultIMEXChannel(cmp.Or(job.HetLeader(), job.ID), n.IMEXChannels)] = true
			}
		}
	}
	return used
}

// LowestFree returns a free channel. A node has it if it has more channels than that.
func (used IMEXChannels) LowestFree() uint32 {
	channel := uint32(1)
	for used[channel] {
		channel++
	}
	return channel
}

// Take gives a job one of count channels, of which one must be free. It prefers the one that an older agent would use.
func (used IMEXChannels) Take(id core.JobID, count uint32) uint32 {
	channel := core.DefaultIMEXChannel(id, count)
	if used[channel] {
		channel = used.LowestFree()
	}
	used[channel] = true
	return channel
}
