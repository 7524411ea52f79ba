// Package fragment ranks nodes by the GPU fragmentation that a job would cause, for the part PackGPU.
//
// It extends fragmentation gradient descent (Weng et al., USENIX ATC 2023), which counts a node's free GPUs as usable if
// one more job fits. Here half of the measure is capped by the jobs that the free CPUs and memory can supply, so that a
// shortage shows before it strands GPUs. The expected jobs are those that run or are pending now.
package fragment

import (
	"slices"

	"github.com/rowelhq/rowel/sdk"
)

// scorer is the state of one cycle.
type scorer struct {
	c          *sdk.Cycle
	gpu, shard int // rows of Gres; -1: none
	mix        []class
	scores     map[uint64]int64 // by job shape and node state; nil until the first call
	after      []uint32         // reused by loss
	offers     []offer          // reused by usable
}

// state is a node's free resources.
type state struct {
	cpus, memory uint32
	undivided    uint32   // GPUs of a node without shards
	free, shards []uint32 // by GPU of a node with shards
}

// Score returns a backfill.Options.Score for one cycle, for nodes on which the job fits now. gpu is the row in Gres.
func Score(c *sdk.Cycle, gpu int) func(c *sdk.Cycle, job, node uint32) int64 {
	shard := slices.IndexFunc(c.Gres.Kind, func(name uint32) bool { return c.String(name) == "shard" })
	return (&scorer{c: c, gpu: gpu, shard: shard}).score
}

// score prefers nodes without GPUs, then the least loss, then the least free GPU capacity, then the fewest free CPUs.
func (s *scorer) score(c *sdk.Cycle, job, node uint32) int64 {
	row, now := int(node)*c.Gres.Len()+s.gpu, state{cpus: c.Free.CPUs[node], memory: c.Free.Memory[node]}
	if c.Gres.Total[row] == 0 {
		return 1<<32 - int64(now.cpus)
	}
	if s.scores == nil {
		s.mix, s.scores = mixOf(s.sample()), make(map[uint64]int64, c.Nodes.Len()/2)
	}
	key := uint64(0)
	if g := c.GPUs(node); g != nil {
		now.free, now.shards = g.Free, c.Devices.Shards[g.First:]
		for i, free := range now.free {
			key += hash(join(free, now.shards[i]) ^ uint64(c.Devices.Kind[g.First+i])<<52)
		}
	} else {
		now.undivided = c.Free.Gres[row]
	}
	key = hash(hash(key+join(now.cpus, now.memory)) + join(now.undivided, c.Jobs.Demand[job]))
	key += join(c.Jobs.CPUs[job], c.Jobs.Memory[job])
	score, known := s.scores[key]
	if !known {
		free := float64(now.undivided)
		for i, shards := range now.free {
			free += float64(shards) / float64(now.shards[i])
		}
		score = -(field(1e5*s.loss(job, node, now), 30)<<32 | field(1e3*free, 18)<<14 | field(float64(now.cpus), 14))
		s.scores[key] = score
	}
	return score
}

// field rounds a number to an unsigned field of so many bits.
func field(x float64, bits uint) int64 { return min(max(int64(x+0.5), 0), 1<<bits-1) }

// loss returns by how many GPUs a job would lower a node's usable capacity.
func (s *scorer) loss(job, node uint32, n state) float64 {
	before, jobs := s.usable(&n), &s.c.Jobs
	demand := jobs.Demand[job]
	if s.c.Whole(demand) {
		return before
	}
	n.cpus -= min(n.cpus, jobs.CPUs[job])
	n.memory -= min(n.memory, jobs.Memory[job])
	n.undivided -= min(n.undivided, s.request(demand).whole)
	if g := s.c.GPUs(node); g != nil {
		s.after = append(s.after[:0], n.free...)
		g.Take(s.after, demand)
		n.free = s.after
	}
	return before - s.usable(&n)
}

// usable returns the free capacity, in GPUs, that the jobs of the mix can use on average.
func (s *scorer) usable(n *state) (sum float64) {
	cpus, memory := float64(n.cpus), float64(n.memory)
	idle := s.listOffers(n)
	if idle == 0 && len(s.offers) == 0 {
		return 0
	}
	for i := range s.mix {
		shapes := s.mix[i].shapes
		reachable, each := s.mix[i].reachable(idle, s.offers)
		for j := 0; reachable > 0 && j < len(shapes); j++ {
			shape, supplied := &shapes[j], reachable
			if shape.cpus > n.cpus || shape.memory > n.memory {
				continue
			}
			if most := each * cpus * shape.perCPU; most < supplied {
				supplied = most
			}
			if most := each * memory * shape.perMiB; most < supplied && shape.memory > 0 {
				supplied = most
			}
			sum += shape.weight * (reachable + supplied)
		}
	}
	return sum / 2
}

// offer is a run of GPUs with equally many free shards.
type offer struct {
	free, shards uint32  // of each
	unit, gpus   float64 // one shard and all free ones, in GPUs
}

// listOffers sets s.offers, and returns the number of idle GPUs.
func (s *scorer) listOffers(n *state) (idle uint32) {
	offers := s.offers[:0]
	for i, free := range n.free {
		if free == 0 {
			continue
		}
		last, all := len(offers)-1, n.shards[i]
		if last < 0 || offers[last].free != free || offers[last].shards != all {
			last, offers = last+1, append(offers, offer{free: free, shards: all, unit: 1 / float64(all)})
		}
		offers[last].gpus += float64(free) * offers[last].unit
		idle += free / all
	}
	s.offers = offers
	return idle + n.undivided
}

// reachable returns the free capacity of the GPUs that a request could get, and the request's size, both in GPUs.
func (r gpuRequest) reachable(idle uint32, offers []offer) (gpus, each float64) {
	if r.shards == 0 && idle >= r.whole {
		return float64(idle), float64(r.whole)
	}
	for i := 0; r.shards > 0 && i < len(offers); i++ {
		if o := &offers[i]; o.free >= r.shards {
			gpus, each = gpus+o.gpus, float64(r.shards)*o.unit
		}
	}
	return gpus, each
}
