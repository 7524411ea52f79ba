package backfill

import "github.com/rowelhq/rowel/sdk/abi"

// blockade is what ModeStrict keeps from those behind a job that waits: every node that
// it may run on.
type blockade struct {
	nodes  []uint64 // a node set
	sets   []bool   // those that share a node with it
	closed []bool   // those that are part of it
}

func newBlockade(sets int) blockade {
	return blockade{sets: make([]bool, sets), closed: make([]bool, sets)}
}

// holds reports whether a job of that set has to wait for one ahead of it.
func (b *blockade) holds(set uint32) bool { return b.sets[set] }

// close adds a set. all are the picture's, one after another.
func (b *blockade) close(set uint32, all []uint64, words int) {
	if b.closed[set] {
		return
	}
	b.closed[set] = true
	if b.nodes == nil {
		b.nodes = make([]uint64, words)
	}
	for w := range words {
		b.nodes[w] |= all[int(set)*words+w]
	}
	for i := range b.sets {
		for w := range words {
			b.sets[i] = b.sets[i] || b.nodes[w]&all[i*words+w] != 0
		}
	}
}

// block lets nobody overtake a job that could start later.
func (s *scheduler) block(job uint32, r request) {
	place := s.forecast(job, r, nil)
	if place.made {
		s.blocked.close(r.set, s.c.Sets, s.c.SetWords())
	}
	s.expect(job, place.shadow, place.nodes, place.shares)
}

// standBehind lets a job wait for one ahead of it, and those behind it that could use its
// nodes for both.
func (s *scheduler) standBehind(job uint32, r request) {
	if !s.blocked.closed[r.set] && s.forecast(job, r, nil).made {
		s.blocked.close(r.set, s.c.Sets, s.c.SetWords())
	}
	s.c.Skip(job, abi.BecausePriority)
}
