package backfill

import "github.com/rowelhq/rowel/sdk/cycle"

// index keeps the nodes sorted by what they have free, so that the first one that fits
// is the one to use. Best fit: least CPUs, then least memory, then lowest weight, then lowest
// row. Worst fit: most CPUs, then most memory, then the same.
type index struct {
	entries []pair // {free CPUs, free memory}, each bit flipped for worst fit; {weight, row}
	weights []uint32
	flip    uint64 // all ones for worst fit
	near    int    // where the entry was or went that was last used: it is often the next one that is sought
}

func newIndex(c *cycle.Cycle, placement Placement) index {
	x := index{weights: c.Nodes.Weight}
	if placement == WorstFit {
		x.flip = ^uint64(0)
	}
	memory, flip := c.Free.Memory, x.flip
	entries := make([]pair, len(memory))
	for n, cpus := range c.Free.CPUs {
		entries[n] = pair{uint64(roomOf(cpus, memory[n])) ^ flip, uint64(x.weights[n])<<32 | uint64(n)}
	}
	x.entries, _ = sortPairs(entries, make([]pair, len(entries)))
	return x
}

// pair is the entry of a node that has so much free.
func (x *index) pair(row uint32, free room) pair {
	return pair{uint64(free) ^ x.flip, uint64(x.weights[row])<<32 | uint64(row)}
}

// free is what the node of an entry has free.
func (x *index) free(p pair) room { return room(p.first ^ x.flip) }

// roomy returns the entries from after on that have the CPUs free; not all have the memory.
func (x *index) roomy(after pair, need room) []pair {
	if x.flip == 0 {
		if first := (pair{first: uint64(need)}); after.less(first) {
			after = first
		}
		return x.entries[x.from(after):]
	}
	last := pair{(uint64(need) ^ x.flip) | (1<<32 - 1), ^uint64(0)} // of those with just the CPUs the one without memory
	if last.less(after) {
		return nil
	}
	return x.entries[x.from(after):x.from(last)]
}

// from returns the position of the first entry that is not less than p.
func (x *index) from(p pair) int {
	if x.near < len(x.entries) && x.entries[x.near] == p {
		return x.near
	}
	return search(x.entries, p)
}

func search(entries []pair, p pair) int {
	low, high := 0, len(entries)
	for low < high {
		middle := int(uint(low+high) / 2)
		if at := &entries[middle]; at.first < p.first || at.first == p.first && at.second < p.second {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// shrink moves a node to where it belongs after something was taken from it, and
// returns its new entry.
func (x *index) shrink(row uint32, before, after room) pair {
	moved := x.pair(row, after)
	was, ahead := x.from(x.pair(row, before)), x.entries
	if x.flip == 0 { // in best-fit order it moves toward the front, and often not at all
		if ahead = ahead[:was]; was == 0 || ahead[was-1].less(moved) {
			x.entries[was], x.near = moved, was
			return moved
		}
	}
	now := search(ahead, moved)
	if now > was {
		now-- // its own old place is among those before
		copy(x.entries[was:now], x.entries[was+1:now+1])
	} else {
		copy(x.entries[now+1:was+1], x.entries[now:was])
	}
	x.entries[now], x.near = moved, now
	return moved
}
