package sacctfile

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

func (r *request) gives(options ...string) bool {
	return slices.ContainsFunc(options, func(name string) bool { return slices.Contains(r.Options, name) })
}

func (r *row) allocatedCPUs() uint64 { return cmp.Or(r.allocated.cpus, r.cpus) }

func (r *row) allocatedNodes() uint64 { return cmp.Or(r.allocated.nodes, r.nodes) }

func share(total, parts uint64) uint64 { return (total + parts - 1) / parts }

// addSize gives a request the nodes, CPUs, memory and generic resources that its command line lacks. It reports whether
// the row has a size.
func (r *requests) addSize(made *request, row *row) bool {
	cpus := r.cpusOf(made, row)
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
	if !made.gives("mem", "mem-per-cpu", "mem-per-gpu") {
		made.addMemory(row, cpus)
	}
	if !made.gives("gres", "gpus", "gpus-per-node", "gpus-per-task", "gpus-per-socket", "tres-per-task") {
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
	if r.site.Spec == nil {
		return false
	}
	return slices.ContainsFunc(r.site.Spec.Partitions, func(p core.Partition) bool {
		rules := r.site.Spec.JobRulesOf(&p)
		return p.Name == partition && rules.GivesWholeNodes()
	})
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

// addMemory turns Slurm's total into an amount for each CPU if the allocation shows that, and otherwise for each node.
func (r *request) addMemory(row *row, cpus uint64) {
	spec, asked, got := &r.Spec, row.requested.memory, row.allocated.memory
	total := cmp.Or(asked, got, row.memory)
	grewWithCPUs := got > asked && asked > 0 && got*row.requested.cpus == asked*row.allocatedCPUs()
	grewWithNodes := got > asked && asked > 0 && got*row.requested.nodes == asked*row.allocatedNodes()
	switch {
	case row.memoryPer == 'c':
		spec.MemPerCPU = row.memory
	case row.memoryPer == 'n':
		spec.MemoryMiB = row.memory
	case grewWithCPUs && !grewWithNodes:
		spec.MemPerCPU = share(asked, row.requested.cpus)
	case spec.MaxNodes > 0 && !grewWithNodes:
		spec.MemPerCPU = share(total, cpus)
	default:
		spec.MemoryMiB = share(total, uint64(spec.Nodes))
	}
}
