package fragment

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/backfill"
)

// Bounds on the cost of a cycle.
const (
	maxSamples = 2048 // of the running jobs, and of the pending ones
	maxShapes  = 128  // the most frequent are kept
)

// gpuRequest is a number of whole GPUs, or of shards on one GPU.
type gpuRequest struct{ whole, shards uint32 }

// shape is what some jobs request on each node.
type shape struct {
	gpuRequest
	cpus, memory uint32

	weight         float64 // its fraction of the jobs
	perCPU, perMiB float64 // reciprocals of cpus and memory
}

// class is the shapes that have one GPU request.
type class struct {
	gpuRequest
	shapes []shape
}

func (s *scorer) request(demand uint32) gpuRequest {
	asked := s.c.Demands.Gres[int(demand)*s.c.Gres.Len():]
	if s.shard >= 0 && asked[s.shard] > 0 {
		return gpuRequest{shards: asked[s.shard]}
	}
	return gpuRequest{whole: asked[s.gpu]}
}

// sample counts the shapes of the running and pending GPU jobs.
func (s *scorer) sample() (shapes []shape) {
	rows := map[uint64]int{}
	count := func(demands, cpus, memory []uint32) {
		for i, samples := 0, min(len(demands), maxSamples); i < samples; i++ {
			job := i * len(demands) / samples
			r := s.request(demands[job])
			if r == (gpuRequest{}) {
				continue
			}
			key := hash(hash(join(r.whole, r.shards)) + join(cpus[job], memory[job]))
			row, known := rows[key]
			if !known {
				row, rows[key] = len(shapes), len(shapes)
				shapes = append(shapes, shape{gpuRequest: r, cpus: cpus[job], memory: memory[job]})
			}
			shapes[row].weight++
		}
	}
	count(s.c.Running.Demand, s.c.Running.CPUs, s.c.Running.Memory)
	count(s.c.Jobs.Demand, s.c.Jobs.CPUs, s.c.Jobs.Memory)
	return shapes
}

// mixOf groups the most frequent shapes, and scales their weights to a sum of 1.
func mixOf(shapes []shape) (mix []class) {
	order, total := make([]uint32, len(shapes)), 0.0
	for i := range order {
		order[i] = uint32(i)
	}
	backfill.SortBy(order, func(i uint32) int64 { return int64(shapes[i].weight) })
	order = order[:min(len(order), maxShapes)]
	for _, i := range order {
		total += shapes[i].weight
	}
	for _, i := range order {
		s := shapes[i]
		s.weight, s.perCPU, s.perMiB = s.weight/total, 1/float64(max(s.cpus, 1)), 1/float64(max(s.memory, 1))
		at := slices.IndexFunc(mix, func(c class) bool { return c.gpuRequest == s.gpuRequest })
		if at < 0 {
			at, mix = len(mix), append(mix, class{gpuRequest: s.gpuRequest})
		}
		mix[at].shapes = append(mix[at].shapes, s)
	}
	return mix
}

func join(high, low uint32) uint64 { return uint64(high)<<32 | uint64(low) }

// hash is SplitMix64. Maps are keyed by it for speed; a collision could only misrank a node.
func hash(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
