package cluster

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Infeasible returns why no choice of the registered nodes could ever hold a job, whatever their state, or "" if one
// might. The text begins with Slurm's message for the same request, which tools match. It returns "" for an invalid
// job, and for a partition without any node, whose nodes are still to come.
func (r *Rules) Infeasible(job core.JobSpec, nodes iter.Seq[*core.Node]) (why string) {
	asked := job.MaxNodes
	for _, job.Partition = range job.Partitions() {
		r.Assign(&job)
		if job.MaxNodes = asked; job.Validate() != nil || r.partitions[job.Partition] == nil {
			return ""
		}
		if r.Complete(&job); asked > job.Nodes {
			job.MaxNodes = max(job.Nodes, r.Class(KeyOf(&job)).mostNodes(asked))
		}
		if r.holdsOnOneOption(&job, nodes) {
			return ""
		}
		members := slices.DeleteFunc(slices.Collect(nodes), func(n *core.Node) bool {
			return !r.Has(r.partitions[job.Partition], n)
		})
		if len(members) == 0 {
			return ""
		}
		if why == "" {
			why = r.shortfall(&job, members)
		}
	}
	return why
}

// mostNodes returns how many of so many nodes the class lets one job have.
func (c *Class) mostNodes(nodes uint32) uint32 {
	most := uint64(min(nodes, cmp.Or(c.Partition.MaxNodes, nodes)))
	for _, limit := range slices.Concat(c.perJob, c.held) {
		if limit.Measure == Nodes {
			most = min(most, limit.Most)
		}
	}
	return uint32(most)
}

// holdsOnOneOption is holds for nodes that all meet the same alternative of the job's constraint.
func (r *Rules) holdsOnOneOption(job *core.JobSpec, nodes iter.Seq[*core.Node]) bool {
	where := job.On().Where()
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
	if where := job.On().Where(); where != nil && r.missingNode(job, where.Listed(), nodes) != "" {
		return false
	}
	able := func(count uint32) (found uint32) {
		need := job.PerNode(count)
		for node := range r.Candidates(job, nodes) {
			if job.Rounded(need, node.ThreadsPerCore()).FitsIn(node.Capacity) {
				if found++; found == count {
					break
				}
			}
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
	return flexible && split.FewestNodes(func(yield func(Room) bool) {
		for node := range r.Candidates(job, nodes) {
			if job.Rounded(split.Least(), node.ThreadsPerCore()).FitsIn(node.Capacity) &&
				!yield(Room{node.Capacity, node.ThreadsPerCore()}) {
				return
			}
		}
	}) > 0
}

// missingNode returns a required node that the job's partition does not have, or "".
func (r *Rules) missingNode(job *core.JobSpec, required []string, nodes iter.Seq[*core.Node]) string {
	if len(required) == 0 || len(required) > int(job.MostNodes()) { // a longer list offers a choice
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
func (r *Rules) shortfall(job *core.JobSpec, members []*core.Node) string {
	const unavailable = "Requested node configuration is not available: "
	in, where := "partition "+job.Partition, job.On().Where()
	if where != nil {
		if name := r.missingNode(job, where.Listed(), slices.Values(members)); name != "" {
			return fmt.Sprintf("Invalid node name specified: %s has no node %s", in, name)
		}
	}
	allowed := slices.Collect(r.Candidates(job, slices.Values(members)))
	switch {
	case len(allowed) == 0 && job.On().Constraint != "":
		return fmt.Sprintf("Invalid feature specification: no eligible node of %s has %s", in, job.On().Constraint)
	case r.holds(job, slices.Values(members)):
		return fmt.Sprintf(unavailable+"no alternative of %s has enough nodes in %s", job.On().Constraint, in)
	case len(allowed) < int(job.Nodes):
		return fmt.Sprintf(unavailable+"the job needs %d nodes, and %s has %d that it may use", job.Nodes, in, len(allowed))
	}
	need := job.PerNode(min(job.MostNodes(), uint32(len(allowed))))
	var cpus uint32
	var memory uint64
	hasGres := false
	for _, node := range allowed {
		cpus, memory = max(cpus, node.Capacity.CPUs), max(memory, node.Capacity.MemoryMiB)
		hasGres = hasGres || core.Resources{Gres: need.Gres}.FitsIn(node.Capacity)
	}
	switch {
	case !hasGres && need.Gres.Count(core.GresShard) > 0:
		return fmt.Sprintf(unavailable+"no eligible node of %s has %s: shards must fit on one GPU, and exclude whole GPUs", in, need.Gres)
	case !hasGres:
		return fmt.Sprintf(unavailable+"no eligible node of %s has the generic resources (gres) %s", in, need.Gres)
	case need.CPUs > cpus:
		return fmt.Sprintf(unavailable+"the job needs %d CPUs per node, and the largest of %s has %d", need.CPUs, in, cpus)
	case need.MemoryMiB > memory:
		return fmt.Sprintf(unavailable+"the job needs %d MiB of memory per node, and the largest of %s has %d MiB",
			need.MemoryMiB, in, memory)
	}
	return fmt.Sprintf(unavailable+"too few nodes of %s have %v", in, need)
}
