package sacctfile

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/simulation"
)

func (r *request) gives(options ...string) bool {
	return slices.ContainsFunc(options, func(name string) bool { return slices.Contains(r.Options, name) })
}

func (r *row) allocatedCPUs() uint64 { return cmp.Or(r.allocated.cpus, r.cpus) }

func (r *row) allocatedNodes() uint64 { return cmp.Or(r.allocated.nodes, r.nodes) }

func share(total, parts uint64) uint64 { return (total + parts - 1) / parts }

// addSize gives a request the nodes, CPUs and generic resources that its command line lacks. It reports whether the row has
// a size.
func (r *requests) addSize(made *request, row *row) bool {
	cpus := r.cpusOf(made, row)
	if r.lacksCPUs {
		cpus, made.Spec.Exclusive = cmp.Or(row.requested.nodes, row.allocatedNodes()), true
	}
	if cpus == 0 || cpus > core.MaxTasksPerJob {
		return false
	}
	spreads := made.addNodes(row, cpus)
	made.addCPUs(cpus)
	spec := &made.Spec
	if spec.Nodes = min(spec.Nodes, spec.Tasks); spreads {
		spec.MaxNodes = min(spec.Tasks, core.MaxNodesPerJob)
	}
	if spec.MaxNodes = min(spec.MaxNodes, spec.Tasks); spec.MaxNodes <= spec.Nodes {
		spec.MaxNodes = 0
	}
	if !made.gives(gresOptions...) {
		r.addGres(made, row)
	}
	return true
}

// cpusOf returns the CPUs to request. A job that got more than it requested was exclusive if it got whole nodes.
// Otherwise it requests what it got.
func (r *requests) cpusOf(made *request, row *row) uint64 {
	asked, got, nodes := row.requested.cpus, row.allocatedCPUs(), row.allocatedNodes()
	switch {
	case asked == 0:
		return got
	case got <= asked, made.Spec.Exclusive, r.givesWholeNodes(made.Spec.Partition):
		return asked
	case r.areWholeNodes(got, nodes):
		made.Spec.Exclusive = true
		made.gaps = append(made.gaps, "they got whole nodes for a smaller request, so they count as exclusive")
		return asked
	}
	return got
}

// gotMoreByDefault reports whether a job may have got further CPUs from the site's one_task_per_core, which a replay
// does not apply.
func (r *requests) gotMoreByDefault(row *row) bool {
	return r.site.Spec != nil && r.site.Spec.Slurm.DefaultOptions.OneTaskPerCore && row.allocatedCPUs() > row.requested.cpus
}

// areWholeNodes reports whether so many nodes of one or two kinds have so many CPUs.
func (r *requests) areWholeNodes(cpus, nodes uint64) bool {
	for small := range r.nodeCPUs {
		for large := range r.nodeCPUs {
			if large > small && cpus > small*nodes && cpus < large*nodes && (cpus-small*nodes)%(large-small) == 0 {
				return true
			}
		}
	}
	return nodes > 0 && cpus%nodes == 0 && r.nodeCPUs[cpus/nodes]
}

func (r *requests) givesWholeNodes(partition string) bool {
	rules, known := r.jobRules(partition)
	return known && rules.GivesWholeNodes()
}

// jobRules returns those of one of the specification's partitions. An empty name is the default's.
func (r *requests) jobRules(partition string) (_ core.JobRules, known bool) {
	for i := 0; r.site.Spec != nil && i < len(r.site.Spec.Partitions); i++ {
		if p := &r.site.Spec.Partitions[i]; p.Name == partition || (partition == "" && p.Default) {
			return r.site.Spec.JobRulesOf(p), true
		}
	}
	return core.JobRules{}, false
}

// wholeNodesCPUs estimates the CPUs of so many nodes from the most frequent kind.
func (r *requests) wholeNodesCPUs(nodes uint32) uint64 {
	if len(r.nodeKinds) == 0 {
		return uint64(nodes)
	}
	usual := slices.MaxFunc(r.nodeKinds, func(a, b simulation.Nodes) int { return cmp.Compare(a.Count, b.Count) })
	return uint64(nodes) * uint64(usual.Capacity.CPUs)
}

// addNodes sets the least number of nodes, and reports whether the job may use more. Slurm records only the least.
func (r *request) addNodes(row *row, cpus uint64) (spreads bool) {
	asked, got := row.requested.nodes, row.allocatedNodes()
	if r.gives("nodes") {
		return false
	}
	least := cmp.Or(asked, got)
	spreads = least == 0 || got > least || (least == 1 && r.gives("ntasks"))
	r.Spec.Nodes, r.Spec.MaxNodes = uint32(max(min(least, cpus, core.MaxNodesPerJob), 1)), 0
	if perNode := r.Spec.On().TasksPerNode; perNode > 0 && !r.gives("ntasks") {
		r.Spec.Tasks = uint32(min(uint64(perNode)*uint64(r.Spec.Nodes), core.MaxTasksPerJob))
	}
	if !spreads {
		r.Options = append(r.Options, "nodes")
	}
	return spreads
}

// addCPUs keeps the tasks or their size if the command line has given those, and makes the other fit the total.
func (r *request) addCPUs(cpus uint64) {
	spec := &r.Spec
	spec.Tasks = max(spec.Tasks, spec.Nodes)
	switch tasks := uint64(spec.Tasks); {
	case cluster.Asked(spec, spec.Nodes).CPUs == cpus:
	case r.gives("ntasks", "ntasks-per-node") && cpus%tasks == 0 && cpus/tasks <= core.MaxCPUsPerTask:
		spec.CPUsPerTask = uint32(cpus / tasks)
	default:
		if cpus%uint64(spec.CPUsPerTask) != 0 {
			spec.CPUsPerTask = 1
		}
		spec.Tasks, spec.Terms.TasksPerNode, spec.Terms.CPUsPerGPU = uint32(cpus)/spec.CPUsPerTask, 0, 0
	}
	if spec.Terms.CPUsPerGPU == 0 && !r.gives("cpus-per-task") {
		r.Options = append(r.Options, "cpus-per-task") // the total has the partition's CPUs for each GPU
	}
}
