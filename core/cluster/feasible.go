package cluster

import (
	"cmp"
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Infeasible returns why no choice of the registered nodes could ever hold a job, whatever their state, or "" if one
// might. The text begins with Slurm's message for the same request, which tools match. It returns "" for an invalid
// job, and for a partition without any node, whose nodes are still to come.
func (r *Rules) Infeasible(job core.JobSpec, nodes iter.Seq[*core.Node]) (why string) {
	return r.WhyInfeasible(job, nodes).String()
}

// WhyInfeasible is Infeasible with the answer as a code.
func (r *Rules) WhyInfeasible(job core.JobSpec, nodes iter.Seq[*core.Node]) (why core.Message) {
	asked := job.MaxNodes
	for _, job.Partition = range job.Partitions() {
		r.Assign(&job)
		if job.MaxNodes = asked; job.Validate() != nil || r.partitions[job.Partition] == nil {
			return core.Message{}
		}
		if r.Complete(&job); asked > job.Nodes {
			job.MaxNodes = max(job.Nodes, r.Class(KeyOf(&job)).mostNodes(asked))
		}
		if r.holdsOnOneOption(&job, nodes) {
			return core.Message{}
		}
		members := slices.DeleteFunc(slices.Collect(nodes), func(n *core.Node) bool {
			return !r.Has(r.partitions[job.Partition], n)
		})
		if len(members) == 0 {
			return core.Message{}
		}
		if why == (core.Message{}) {
			why = r.shortfall(&job, members)
		}
	}
	return why
}

// mostNodes returns how many of so many nodes the class lets one job have.
func (c *Class) mostNodes(nodes uint32) uint32 {
	most := uint64(min(nodes, cmp.Or(c.maxNodes, nodes)))
	for _, limit := range slices.Concat(c.perJob, c.held) {
		if limit.Measure == Nodes {
			most = min(most, limit.Most)
		}
	}
	return uint32(most)
}

// holdsOnOneOption is holds for nodes that all meet the same alternative of the job's constraint.
func (r *Rules) holdsOnOneOption(job *core.JobSpec, nodes iter.Seq[*core.Node]) bool {
	where := job.Where()
	if where == nil || len(where.Options()) < 2 {
		return r.holds(job, nodes)
	}
	return slices.ContainsFunc(where.Options(), func(option core.FeatureTest) bool {
		matching := slices.DeleteFunc(slices.Collect(nodes), func(n *core.Node) bool { return !option.Match(r.Features(n)) })
		return r.holds(job, slices.Values(matching))
	})
}

// holds reports whether enough candidate nodes are large enough for the job at some node count that it accepts.
func (r *Rules) holds(job *core.JobSpec, nodes iter.Seq[*core.Node]) bool {
	if where := job.Where(); where != nil && r.missingNode(job, where.Listed(), nodes) != "" {
		return false
	}
	most, listed := r.partitions[job.Partition].MaxCPUsPerNode, setOf(job.Where().Listed())
	fits := func(need core.Resources, node *core.Node) bool {
		here := job.Rounded(need, node.ThreadsPerCore())
		return here.FitsIn(node.Capacity) && (most == 0 || job.Takes(here, node.Capacity).CPUs <= most)
	}
	able := func(count uint32) (found uint32) {
		need, missing := job.PerNode(count), len(listed)
		for node := range r.Candidates(job, nodes) {
			if !fits(need, node) {
				continue
			}
			if _, required := listed[node.Name]; required {
				missing--
			}
			if found++; found >= count && missing == 0 {
				return count
			}
		}
		if missing > 0 {
			return 0
		}
		return found
	}
	if able(job.Nodes) == job.Nodes {
		return true
	}
	// Fewer nodes must each be larger, so no count between able(count) and count can do.
	for count := job.MostNodes(); count > job.Nodes; {
		found := able(count)
		if found == count {
			return true
		}
		count = found
	}
	split, flexible := SplitOf(job)
	if !flexible || most > 0 {
		return false
	}
	var required, others []Room
	for node := range r.Candidates(job, nodes) {
		if _, named := listed[node.Name]; named && fits(split.Least(), node) {
			required = append(required, Room{node.Capacity, node.ThreadsPerCore()})
		} else if fits(split.Least(), node) {
			others = append(others, Room{node.Capacity, node.ThreadsPerCore()})
		}
	}
	if len(listed) > 0 { // they count toward the most nodes, however small they are
		slices.SortStableFunc(others, func(a, b Room) int {
			if split.Least().Gres != "" && a.Free.Gres.Count(core.GresGPU) != b.Free.Gres.Count(core.GresGPU) {
				return cmp.Compare(b.Free.Gres.Count(core.GresGPU), a.Free.Gres.Count(core.GresGPU))
			}
			return cmp.Compare(b.Free.CPUs, a.Free.CPUs)
		})
		others = others[:max(0, min(len(others), int(split.MaxNodes)-len(listed)))]
	}
	return len(required) == len(listed) && split.FewestNodes(slices.Values(append(required, others...))) > 0
}

// missingNode returns a required node that the job's partition does not have, or "".
func (r *Rules) missingNode(job *core.JobSpec, required []string, nodes iter.Seq[*core.Node]) string {
	if len(required) == 0 {
		return ""
	}
	present := map[string]bool{}
	for node := range nodes {
		present[node.Name] = r.Has(r.partitions[job.Partition], node)
	}
	for _, name := range required {
		if !present[name] {
			return name
		}
	}
	return ""
}

// shortfall explains why the nodes of the job's partition cannot hold it.
func (r *Rules) shortfall(job *core.JobSpec, members []*core.Node) core.Message {
	in, where := job.Partition, job.Where()
	if where != nil {
		if name := r.missingNode(job, where.Listed(), slices.Values(members)); name != "" {
			return core.NewMessage("infeasible_node_name", in, name)
		}
	}
	allowed := slices.Collect(r.Candidates(job, slices.Values(members)))
	switch {
	case len(allowed) == 0 && job.On().Constraint != "":
		return core.NewMessage("infeasible_feature", in, job.On().Constraint)
	case r.holds(job, slices.Values(members)):
		return core.NewMessage("infeasible_alternative", job.On().Constraint, in)
	case len(allowed) < int(job.Nodes):
		return core.NewMessage("infeasible_node_count", job.Nodes, in, len(allowed))
	}
	need := job.PerNode(min(job.MostNodes(), uint32(len(allowed))))
	var cpus uint32
	var memory uint64
	offersGres := false
	for _, node := range allowed {
		cpus, memory = max(cpus, node.Capacity.CPUs), max(memory, node.Capacity.MemoryMiB)
		offersGres = offersGres || core.Resources{Gres: need.Gres}.FitsIn(node.Capacity)
	}
	switch most := r.partitions[in].MaxCPUsPerNode; {
	case most > 0 && most < cpus && (need.CPUs > most || job.Exclusive):
		return core.NewMessage("infeasible_partition_cpus", in, most)
	case !offersGres && need.Gres.Count(core.GresShard) > 0:
		return core.NewMessage("infeasible_shards", in, need.Gres)
	case !offersGres:
		return core.NewMessage("infeasible_gres", in, need.Gres)
	case need.CPUs > cpus:
		return core.NewMessage("infeasible_cpus", need.CPUs, in, cpus)
	case need.MemoryMiB > memory:
		return core.NewMessage("infeasible_memory",
			need.MemoryMiB, in, memory)
	}
	return core.NewMessage("infeasible_resources", in, need)
}
