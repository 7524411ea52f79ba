package input

import "hash/crc32"

// Fingerprint returns a hash that changes when a policy could act differently on the input. A collision delays jobs
// until the next safety cycle.
func (b *Builder) Fingerprint() uint64 {
	p := &b.Picture
	h := mix(mix(mix(uint64(len(b.nodes)), uint64(p.Jobs.Len())), uint64(p.Running.Len())), b.timeLimits)
	for i, node := range b.nodes {
		if node.Schedulable() {
			h = mix(h, 1)
		}
		h = mix(h, uint64(node.Capacity.CPUs)<<32|uint64(node.Allocated.CPUs))
		h = mix(mix(h, node.Capacity.MemoryMiB), uint64(p.Nodes.MemoryFree[i]))
	}
	for i, job := range p.Running.Job {
		h = mix(mix(h, job<<1|uint64(p.Running.Ending[i])), uint64(p.Running.Node[i])<<32|uint64(p.Running.CPUs[i]))
	}
	h = mixColumns(mixColumns(h, p.Jobs.ID, p.Sets, p.Limits.Left, p.Levels.Over), p.Jobs.Count, p.Gres.Free)
	if len(b.Optional.Names) == 0 {
		return h
	}
	h = mixColumns(mix(h, uint64(crc32.ChecksumIEEE(p.StringBytes))),
		p.Jobs.Account, p.Jobs.QOS, p.Jobs.Partition, p.Jobs.Name, p.Jobs.Comment, p.Jobs.Hints, p.Jobs.Licenses, p.Jobs.Peers,
		p.Nodes.Labels, p.Nodes.Features, p.Pairs.Key, p.Pairs.Value, p.Usage.Parent, p.Usage.Shares)
	for _, feed := range p.Data.Feeds() {
		h = mix(mix(h, feed.Version), uint64(feed.Updated))
	}
	return mixColumns(h, p.Quotas.Max, p.Finished.Sequence[max(0, p.Finished.Len()-1):])
}

func mixColumns[T uint32 | uint64](hash uint64, columns ...[]T) uint64 {
	for _, column := range columns {
		for _, value := range column {
			hash = mix(hash, uint64(value))
		}
	}
	return hash
}

func mix(hash, value uint64) uint64 {
	hash = (hash ^ value) * 0x9e3779b97f4a7c15
	return hash ^ hash>>32
}
