package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// On a node that divides GPUs into shards, free amounts do not add up. This file plays its future out instead.

// gpuBooking is a reservation on such a node.
type gpuBooking struct {
	demand      uint32
	from, until int64
}

// withBooking returns a new list, sorted by start.
func withBooking(list []gpuBooking, added gpuBooking) []gpuBooking {
	at := len(list)
	for at > 0 && list[at-1].from > added.from {
		at--
	}
	return slices.Insert(slices.Clip(list), at, added)
}

// allStart reports whether each booking finds its GPUs, if all jobs run to their limits.
func allStart(g *cycle.GPUs, bookings []gpuBooking) bool {
	free, before, uses := slices.Clone(g.Free), slices.Clone(g.Free), slices.Clone(g.Uses)
	for _, b := range bookings {
		for i := range uses {
			if use := &uses[i]; use.End <= b.from {
				free[use.GPU], use.Shards = free[use.GPU]+use.Shards, 0
			}
		}
		if copy(before, free); !g.Take(free, b.demand) {
			return false
		}
		for i := range free {
			if free[i] < before[i] {
				uses = append(uses, cycle.GPUUse{GPU: i, Shards: before[i] - free[i], End: b.until})
			}
		}
	}
	return true
}

// bookGPUs adds or removes a reservation. The cycle itself knows the jobs that start now.
func (s *stock) bookGPUs(n uint32, b gpuBooking, change room) {
	if at := slices.Index(s.reserved[n], b); change == given && at >= 0 {
		s.reserved[n] = slices.Delete(s.reserved[n], at, at+1)
	} else if change == taken && b.from > s.c.Now {
		s.reserved[n] = withBooking(s.reserved[n], b)
	}
}

// appendStarts appends the edges of a node whose GPUs have reservations. Room at every moment does not mean room on one GPU
// throughout, so it tries each step as the start.
func (b *bookings) appendStarts(edges []pair, n uint32, r request, duration int64) []pair {
	for i, step := range b.nodes[n] {
		if !b.holds(n, r, step.at, duration) {
			continue
		}
		if edges = append(edges, edge(step.at, int(n), len(edges), opens)); i+1 < len(b.nodes[n]) {
			edges = append(edges, edge(step.at+1, int(n), len(edges), closes))
		}
	}
	return edges
}

// chooseGPUs returns the GPUs for the shards of a job that starts now, as rows of Devices, or nil.
func (s *scheduler) chooseGPUs(job uint32, r request, d division) (rows []uint32) {
	if s.o.GPUScore == nil || s.c.Devices.Len() == 0 {
		return nil
	}
	for i, n := range d.nodes {
		rows = append(rows, s.chooseGPU(job, n, d.part(i, r).more))
	}
	return rows
}

func (s *scheduler) chooseGPU(job, n, demand uint32) uint32 {
	g := s.c.GPUs(n)
	if !g.Concerns(demand) {
		return abi.AnyGPU
	}
	left, best := slices.Clone(g.Free), 0
	g.Take(left, demand)
	for best < len(left) && left[best] == g.Free[best] {
		best++
	}
	if !g.HasRoom(best, demand) {
		return abi.AnyGPU
	}
	if s.reservesGPUs(n) { // allStart has checked the reservations for Take's choice only
		return uint32(g.First + best)
	}
	highest := s.o.GPUScore(s.c, job, n, best)
	for gpu := range g.Free {
		if !g.HasRoom(gpu, demand) {
			continue
		}
		if score := s.o.GPUScore(s.c, job, n, gpu); score > highest {
			best, highest = gpu, score
		}
	}
	return uint32(g.First + best)
}

func (s *scheduler) reservesGPUs(n uint32) bool {
	has := func(of *stock) bool { return of != nil && len(of.reserved[n]) > 0 }
	return s.booked != nil && has(s.booked.stock) || slices.ContainsFunc(s.places.list, func(v reservation) bool { return has(v.stock) })
}

// gpuVictims returns few of the candidates, which are sorted from the most dispensable on, that free GPUs for a demand.
func gpuVictims(g *cycle.GPUs, demand uint32, candidates []uint32) (best []uint32, enough bool) {
	if fits := g.FitsWithout(demand, nil); fits || !g.FitsWithout(demand, candidates) {
		return nil, fits
	}
	onGPU := make([][]uint32, len(g.Free))
	for _, row := range candidates {
		for _, use := range g.Uses {
			if use.Running == int(row) {
				onGPU[use.GPU] = append(onGPU[use.GPU], row)
			}
		}
	}
	slices.SortStableFunc(onGPU, func(a, b []uint32) int { return len(a) - len(b) })
	best = candidates
	// Each try keeps its first rows if it can: by priority, from the GPUs with the fewest jobs, and from each single GPU.
	for _, rows := range append([][]uint32{slices.Clone(candidates), slices.Concat(onGPU...)}, onGPU...) {
		if !g.FitsWithout(demand, rows) {
			continue
		}
		for i := len(rows) - 1; i >= 0; i-- {
			if fewer := slices.Concat(rows[:i], rows[i+1:]); g.FitsWithout(demand, fewer) {
				rows = fewer
			}
		}
		if len(rows) < len(best) {
			best = rows
		}
	}
	return slices.Clone(best), true
}

// withoutDivided removes the nodes on which a demand needs divided GPUs from a set.
func withoutDivided(c *cycle.Cycle, set []uint64, demand uint32) []uint64 {
	if c.Devices.Len() > 0 {
		set = slices.Clone(set)
	}
	for _, n := range c.Devices.Node {
		if has(set, n) && c.GPUs(n).Concerns(demand) {
			exclude(set, n)
		}
	}
	return set
}
