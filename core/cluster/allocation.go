package cluster

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// An allocation can count for more than its request: an exclusive job holds whole nodes, whole cores count with all
// their threads, and a generic resource requested without a type gets the type of its node. This file checks limits
// against allocations.

// Exceeds returns the per-job limit that an allocation breaks, or the zero Verdict.
func (c *Class) Exceeds(held *Demand) Verdict {
	for i := range c.perJob {
		if amount := c.perJob[i].amount(held); amount > c.perJob[i].Most {
			return c.perJob[i].exceededBy(held, amount)
		}
	}
	return Verdict{}
}

// ExceedsOn returns the limit per node that a job breaks on exactly so many nodes, or the zero Verdict.
func (c *Class) ExceedsOn(job *core.JobSpec, nodes uint32) Verdict {
	if !slices.ContainsFunc(c.perJob, func(l Limit) bool { return l.Measure == PerNode }) {
		return Verdict{}
	}
	return c.Exceeds(new(c.Asked(job, nodes)))
}

// DependsOnNodes reports whether the choice of nodes decides if a job stays within the class's limits.
func (c *Class) DependsOnNodes(job *core.JobSpec) bool {
	depends := func(l Limit) bool { return l.dependsOnNodes(job) }
	return slices.ContainsFunc(c.perJob, depends) || slices.ContainsFunc(c.held, depends)
}

func (l *Limit) dependsOnNodes(job *core.JobSpec) bool {
	measure := cmp.Or(l.resource, l.Measure)
	if job.Exclusive {
		return measure == CPUs || measure == MemoryMiB || measure == GPUs || measure == Gres || measure == Billing
	}
	switch on := job.On(); measure {
	case CPUs:
		return on.Layout.HoldsCores()
	case MemoryMiB:
		return on.NodeMemory || on.Layout.WholeCores && job.MemPerCPU > 0
	case Billing:
		return on.Layout.HoldsCores() || on.NodeMemory && l.tariff.price.GiB > 0 || l.tariff.price.Gres != "" && hasGres(job)
	case Licenses:
		return false
	}
	return l.item.Type != "" && hasGres(job)
}

func hasGres(job *core.JobSpec) bool {
	return job.Gres != "" || job.On().GresPerTask != "" || job.On().GresPerJob != ""
}

// WithinLimits drops the largest nodes until any count of the rest keep a job within the class's limits, or
// returns the limit that leaves too few. It needs at least count nodes, each large enough for the job, and
// reorders them. used returns the current usage of a shared limit.
func (c *Class) WithinLimits(job *core.JobSpec, count uint32, nodes []*core.Node, used func(*Count) uint64) ([]*core.Node, Verdict) {
	nodes, _, refusal := c.Narrow(job, count, nodes, used)
	return nodes, refusal
}

// Narrow is WithinLimits, and also returns a limit for which it has dropped nodes.
func (c *Class) Narrow(job *core.JobSpec, count uint32, nodes []*core.Node, used func(*Count) uint64) (_ []*core.Node, by, refusal Verdict) {
	need := job.PerNode(count)
	if job.On().Layout.HoldsCores() && !slices.ContainsFunc(nodes, func(n *core.Node) bool { return n.ThreadsPerCore() > 1 }) {
		job = OnSingleThreads(job)
	}
	for _, limit := range slices.Concat(c.perJob, c.held) {
		if !limit.dependsOnNodes(job) {
			continue
		}
		left := limit.Most
		if !limit.perJob {
			left -= min(left, used(&limit.Count))
		}
		together, copies := int(count), uint32(1)
		if limit.Measure == Billing || limit.resource != "" { // not a sum over nodes, so judge each as if all were like it
			together, copies = 1, count
		}
		amounts := limit.amountsBySize(job, need, copies, nodes)
		if largest := slices.Max(slices.Collect(maps.Values(amounts))); largest*uint64(together) <= left {
			continue
		}
		slices.SortFunc(nodes, func(a, b *core.Node) int { return cmp.Compare(amounts[sizeOf(job, a)], amounts[sizeOf(job, b)]) })
		var sum uint64 // of the largest nodes in nodes[:end]
		for _, node := range nodes[int(count)-together : count] {
			sum += amounts[sizeOf(job, node)]
		}
		switch {
		case sum > limit.Most:
			return nil, by, limit.exceededOnNodes(job, sum)
		case sum > left:
			return nil, by, limit.Verdict()
		}
		for end := int(count); end < len(nodes); end++ {
			if sum += amounts[sizeOf(job, nodes[end])] - amounts[sizeOf(job, nodes[end-together])]; sum > left {
				nodes, by = nodes[:end], Why(limit.Reason, "limit_excludes_nodes", limit.Shown(limit.Most), limit.Count.String())
			}
		}
	}
	return nodes, by, Verdict{}
}

// OnSingleThreads returns a copy of a job that does not take whole cores.
func OnSingleThreads(job *core.JobSpec) *core.JobSpec {
	plain := *job
	editTerms(&plain).Layout = core.CPULayout{}
	return &plain
}

// nodeSize is what decides how much a job takes of a node.
type nodeSize struct {
	capacity core.Resources
	threads  uint32
}

func sizeOf(job *core.JobSpec, node *core.Node) nodeSize {
	if !job.On().Layout.HoldsCores() {
		return nodeSize{node.Capacity, 1}
	}
	return nodeSize{node.Capacity, node.ThreadsPerCore()}
}

// amountsBySize returns how much of the limit a job takes on so many nodes of each size.
func (l *Limit) amountsBySize(job *core.JobSpec, need core.Resources, copies uint32, nodes []*core.Node) map[nodeSize]uint64 {
	amounts := map[nodeSize]uint64{}
	var last nodeSize
	for _, node := range nodes {
		size := sizeOf(job, node)
		if size == last {
			continue
		}
		last = size
		if _, known := amounts[size]; known {
			continue
		}
		share := job.Takes(job.Charged(need, size.threads), size.capacity)
		demand := Demand{
			Nodes: uint64(copies), CPUs: uint64(copies) * uint64(share.CPUs), MemoryMiB: uint64(copies) * share.MemoryMiB,
			Gres: share.Gres.Times(copies), Time: job.TimeLimit,
		}.of(job)
		amounts[size] = l.amount(&demand)
	}
	return amounts
}

func (l *Limit) exceededOnNodes(job *core.JobSpec, amount uint64) Verdict {
	v := l.exceeded(amount)
	switch {
	case job.Exclusive:
		return Why(v.Reason, "job_size_limit_exclusive", v.Coded)
	case l.Measure == MemoryMiB && job.On().NodeMemory:
		return Why(v.Reason, "job_size_limit_memory", v.Coded)
	case l.Measure == CPUs:
		return Why(v.Reason, "job_size_limit_cores", v.Coded)
	}
	return v
}

// CheckAllocation returns a Denied error if a job would exceed a limit by itself on any of the registered
// nodes that could hold it, in each of its partitions. Every other check is left to Class.Admit.
func (r *Rules) CheckAllocation(job core.JobSpec, nodes iter.Seq[*core.Node]) error {
	if err := r.checkMemoryShare(job, nodes); err != nil {
		return err
	}
	on := job.On()
	plain := !job.StartsAlone() && !hasGres(&job) && !on.Layout.HoldsCores()
	if plain && on.Partitions == "" || job.Validate() != nil {
		return nil
	}
	var refusal Verdict
	for _, job.Partition = range job.Partitions() {
		r.Assign(&job)
		r.Complete(&job)
		class := r.Class(KeyOf(&job))
		if class.waits || !class.DependsOnNodes(&job) {
			return nil
		}
		smallest := job.PerNode(job.MostNodes())
		var able []*core.Node
		for node := range r.Candidates(&job, nodes) {
			if job.Rounded(smallest, node.ThreadsPerCore()).FitsIn(node.Capacity) {
				able = append(able, node)
			}
		}
		if len(able) < int(job.Nodes) {
			return nil
		}
		_, v := class.WithinLimits(&job, job.Nodes, able, func(*Count) uint64 { return 0 })
		if v == (Verdict{}) {
			return nil
		}
		refusal = cmp.Or(refusal, v)
	}
	return refusal.Error(core.Denied)
}

// RoomFrom returns how many jobs, count at most, can move from another class into this one under its
// submitted limits, and the limit that allows none. A job moves when it starts in another of its partitions.
func (c *Class) RoomFrom(from *Class, count uint32, used func(*Count) uint64) (uint32, Verdict) {
	for i := range c.queued {
		limit := &c.queued[i]
		if slices.ContainsFunc(from.queued, func(l Limit) bool { return l.Count == limit.Count }) {
			continue
		}
		left := limit.Most - min(limit.Most, used(&limit.Count))
		if left == 0 {
			return 0, limit.Verdict()
		}
		count = uint32(min(uint64(count), left))
	}
	return count, Verdict{}
}
