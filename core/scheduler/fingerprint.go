package scheduler

import "hash/crc32"

// fingerprint is a number that differs, in all likelihood, when anything differs that a
// policy could act on: what waits, in its order, what runs and what the nodes have. It leaves
// out the time, priorities, which change with it, and everything that only records what was
// decided. A collision costs a wait until the next safety cycle.
func (p *picture) fingerprint() uint64 {
	h := mix(mix(uint64(len(p.nodes)), uint64(len(p.jobs))), uint64(p.Running.Len()))
	h = mix(h, p.timeLimits)
	for i, node := range p.nodes {
		in := uint64(0)
		if node.Schedulable() {
			in = 1
		}
		h = mix(h, in)
		h = mix(h, uint64(node.Capacity.CPUs)<<32|uint64(node.Allocated.CPUs))
		h = mix(mix(h, node.Capacity.MemoryMiB), p.free[i].MemoryMiB)
	}
	for i := range p.jobs {
		c := p.jobs[i]
		h = mix(mix(h, uint64(c.id)), uint64(c.count))
	}
	for _, word := range p.Sets { // time alone opens and closes reservations
		h = mix(h, word)
	}
	for _, free := range p.Gres.Free {
		h = mix(h, uint64(free))
	}
	for _, left := range p.Limits.Left {
		h = mix(h, left)
	}
	for _, over := range p.Levels.Over {
		h = mix(h, over)
	}
	for i, job := range p.Running.Job {
		h = mix(mix(h, job<<1|uint64(p.Running.Ending[i])), uint64(p.Running.Node[i])<<32|uint64(p.Running.CPUs[i]))
	}
	if len(p.inputs.names) > 0 {
		h = p.mixInputs(h)
	}
	return h
}

// mixInputs adds the optional inputs, except load and usage: they change constantly, and the safety cycle shows them.
// It also leaves out the policy's state, or each write would trigger the next cycle.
func (p *picture) mixInputs(h uint64) uint64 {
	h = mix(h, uint64(crc32.ChecksumIEEE(p.StringBytes)))
	jobs := &p.Jobs
	for _, column := range [][]uint32{
		jobs.Account, jobs.QOS, jobs.Partition, jobs.Name, jobs.Comment, jobs.Hints, jobs.Licenses, jobs.Peers,
		p.Nodes.Labels, p.Nodes.Features, p.Pairs.Key, p.Pairs.Value, p.Usage.Parent, p.Usage.Shares,
	} {
		for _, value := range column {
			h = mix(h, uint64(value))
		}
	}
	for _, limit := range p.Quotas.Max {
		h = mix(h, limit)
	}
	for _, feed := range p.Data.Feeds() {
		h = mix(mix(h, feed.Version), uint64(feed.Updated))
	}
	if n := p.Finished.Len(); n > 0 {
		h = mix(h, p.Finished.Sequence[n-1])
	}
	return h
}

func mix(h, v uint64) uint64 {
	h = (h ^ v) * 0x9e3779b97f4a7c15
	return h ^ h>>32
}
