package simulation

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// GPUResult is the use of a cluster's GPUs. Shards count as their fraction of a GPU.
type GPUResult struct {
	Count      uint64
	Allocation float64 // the fraction that jobs hold

	// Fragmentation is the fraction that is free but unusable for a GPU job of the trace, averaged over those jobs: the
	// GPU has too few shards left, or its node too few GPUs, CPUs or memory. GPU types are disregarded.
	Fragmentation float64
}

// maxGPUSamples bounds the jobs that fragmentation is averaged over.
const maxGPUSamples = 1000

// gpuShape is what a job requests on each node.
type gpuShape struct {
	cpus, gpus, shards uint32
	memory             uint64
}

// gpuAmounts are in GPUs, or in GPU-seconds.
type gpuAmounts struct{ allocated, fragmented float64 }

func (a *gpuAmounts) add(b gpuAmounts, times float64) {
	a.allocated += times * b.allocated
	a.fragmented += times * b.fragmented
}

// gpuMeter measures GPU allocation and fragmentation over time.
type gpuMeter struct {
	count   uint64
	samples []gpuShape
	nodes   []*core.Node // as last measured
	byNode  []gpuAmounts
	at      time.Duration // of the last measurement

	now, total, untilLastEnd gpuAmounts
}

func countGPUs(nodes []Nodes) (count uint64) {
	for _, group := range nodes {
		count += uint64(group.Count) * uint64(group.Capacity.Gres.Count(core.GresGPU))
	}
	return count
}

func gpuShapeOf(spec *core.JobSpec) gpuShape {
	perNode := func(total uint32) uint32 { return (total + spec.Nodes - 1) / max(spec.Nodes, 1) }
	count := func(name string) uint32 {
		return spec.Gres.Count(name) + perNode(spec.Tasks*spec.On().GresPerTask.Count(name)+spec.On().GresPerJob.Count(name))
	}
	cpus := perNode(spec.Tasks) * spec.CPUsPerTask
	return gpuShape{cpus, count(core.GresGPU), count(core.GresShard), max(spec.MemoryMiB, spec.MemPerCPU*uint64(cpus))}
}

func (m *gpuMeter) begin(s *simulation) {
	if m.count = countGPUs(s.config.Nodes); m.count == 0 {
		return
	}
	var all []gpuShape
	for part := range s.workload.parts() {
		if shape := gpuShapeOf(&part.Spec); shape.gpus+shape.shards > 0 {
			all = append(all, shape)
		}
	}
	for i, n := 0, min(len(all), maxGPUSamples); i < n; i++ {
		m.samples = append(m.samples, all[i*len(all)/n])
	}
}

// note accounts for the time since the last call, and measures the nodes that have changed.
func (m *gpuMeter) note(s *simulation) {
	if m.count == 0 {
		return
	}
	now := s.elapsed() - s.opens
	m.total.add(m.now, (now - m.at).Seconds())
	if m.at, m.now = now, (gpuAmounts{}); m.at == s.account.last {
		m.untilLastEnd = m.total
	}
	i := 0
	for node := range s.store.View().Nodes() {
		if i == len(m.nodes) {
			m.nodes, m.byNode = append(m.nodes, nil), append(m.byNode, gpuAmounts{})
		}
		if m.nodes[i] != node {
			m.nodes[i], m.byNode[i] = node, m.measure(node)
		}
		m.now.add(m.byNode[i], 1)
		i++
	}
}

func (m *gpuMeter) measure(node *core.Node) (a gpuAmounts) {
	all := node.Capacity.Gres.Count(core.GresGPU)
	if all == 0 {
		return a
	}
	free, shared, layout := node.Capacity.Minus(node.Allocated), node.Allocated.Shards.Items(), node.Capacity.Shards.Items()
	a.allocated = float64(node.Allocated.Gres.Count(core.GresGPU))
	for _, gpu := range shared {
		a.allocated += float64(gpu.Count) / float64(gpu.PerGPU)
	}
	idle := free.UsableGres().Count(core.GresGPU)
	for _, job := range m.samples {
		usable := 0.0
		holds := func(gpus core.ShardItem) bool { return gpus.PerGPU >= int(job.shards) }
		if job.cpus <= free.CPUs && job.memory <= free.MemoryMiB && job.gpus <= idle {
			if job.shards == 0 || slices.ContainsFunc(layout, holds) {
				usable = float64(idle)
			}
			for _, gpu := range shared {
				if left := gpu.PerGPU - gpu.Count; job.shards > 0 && left >= int(job.shards) {
					usable += float64(left) / float64(gpu.PerGPU)
				}
			}
		}
		a.fragmented += max(float64(all)-a.allocated-usable, 0) / float64(len(m.samples))
	}
	return a
}

// result turns GPU-seconds into fractions of the cluster over a period.
func (m *gpuMeter) result(a gpuAmounts, period time.Duration) GPUResult {
	capacity := float64(m.count) * period.Seconds()
	if capacity == 0 {
		return GPUResult{Count: m.count}
	}
	return GPUResult{m.count, a.allocated / capacity, a.fragmented / capacity}
}
