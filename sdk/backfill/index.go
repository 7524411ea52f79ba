package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/cycle"
)

// index keeps the nodes sorted by what they have free, so that the first one that fits
// is the one to use. Best fit: least CPUs, then least memory, then lowest weight, then lowest
// row. Worst fit: most CPUs, then most memory, then the same.
type index struct {
	entries []pair // {free CPUs, free memory}, each bit flipped for worst fit; {weight, row}
	weights []uint32
	flip    uint64 // all ones for worst fit
	near    int    // where the entry was or went that was last used: it is often the next one that is sought

	vacated []int  // reused by shrinkAll
	moved   []pair // likewise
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
	was, now := x.from(x.pair(row, before)), x.from(moved)
	if now > was {
		now-- // its own old place is among those before
		copy(x.entries[was:now], x.entries[was+1:now+1])
	} else {
		copy(x.entries[now+1:was+1], x.entries[now:was])
	}
	x.entries[now], x.near = moved, now
	return moved
}

// batches reports whether shrinkAll can move so many nodes, and is faster than shrink for each.
func (x *index) batches(nodes int) bool { return nodes > 1 && x.flip == 0 }

// shrinkAll is shrink for several nodes, and returns the least new entry. In best-fit order they all move toward the
// front, so one pass from the back shifts every other entry at most once.
func (x *index) shrinkAll(rows []uint32, before []room, free *cycle.Free) pair {
	entries, vacated, moved, sorted := x.entries, x.vacated[:0], x.moved[:0], true
	for i, n := range rows {
		was := x.from(x.pair(n, before[i]))
		vacated, moved, x.near = append(vacated, was), append(moved, x.pair(n, roomOf(free.CPUs[n], free.Memory[n]))), was+1
		sorted = sorted && (i == 0 || vacated[i-1] < was && moved[i-1].less(moved[i]))
	}
	if x.vacated, x.moved = vacated, moved; !sorted {
		slices.Sort(vacated)
		slices.SortFunc(moved, pair.compare)
	}
	end, gap := len(entries), 0 // the entries before end are untouched, and gap places after them are empty
	for i := len(moved) - 1; i >= 0; i-- {
		at := end
		if end > 0 && !entries[end-1].less(moved[i]) {
			at = search(entries[:end], moved[i])
		}
		for ; len(vacated) > 0 && vacated[len(vacated)-1] >= at; vacated = vacated[:len(vacated)-1] {
			was := vacated[len(vacated)-1]
			if gap > 0 && was+1 < end {
				copy(entries[was+1+gap:], entries[was+1:end])
			}
			end, gap = was, gap+1
		}
		if at < end {
			copy(entries[at+gap:], entries[at:end])
		}
		end, gap = at, gap-1
		entries[end+gap] = moved[i]
	}
	x.near = end
	return moved[0]
}
