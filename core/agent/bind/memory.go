package bind

import (
	"fmt"
	"slices"
)

// bindMemory chooses each task's NUMA memory policy.
func (p *planner) bindMemory() error {
	o, err := memoryGrammar().parse(p.options.GetMemBind())
	if err != nil || p.options.GetMemBind() == "" {
		return err
	}
	if o.kind == "" {
		o.kind = "none"
	}
	available := p.host.memoryNodes
	if p.job.GetSimulated() {
		available = slices.Sorted(slices.Values(distinct(p.jobCPUs(), numaOf)))
	}
	title := map[string]string{"none": "NONE", "local": "LOC", "rank": "RANK", "map_mem": "MAP", "mask_mem": "MASK"}
	for task := range p.tasks {
		nodes, err := p.memoryNodes(&o, task, available)
		if err != nil {
			return err
		}
		mode, separator := mpolBind, "="
		if o.prefer && len(nodes) > 0 {
			mode, separator, nodes = mpolPreferred, " PREFER ", nodes[:1]
		}
		if o.verbose {
			p.report(task, "mem-bind"+separator+title[o.kind], nodes)
		}
		if len(nodes) > 0 && !p.job.GetSimulated() {
			p.tasks[task].MemoryMode, p.tasks[task].MemoryNodes = mode, nodes
		}
	}
	p.set(o.variables("MEM_BIND")...)
	if !o.prefer {
		p.unset("MEM_BIND_PREFER")
	}
	return nil
}

// memoryNodes returns the NUMA nodes for one task; none: its memory is not bound.
func (p *planner) memoryNodes(o *option, task int, available []int) ([]int, error) {
	switch {
	case o.kind == "none", len(available) == 0:
		return nil, nil
	case o.kind == "rank":
		return []int{available[task%len(available)]}, nil
	case o.kind == "local" && len(p.cpus) == 0:
		return available, nil
	case o.kind == "local":
		return common(p.nodesOf(task), available), nil // a NUMA node may have CPUs but no memory
	}
	nodes := common(o.setOf(task), available)
	if len(nodes) == 0 {
		return nil, fmt.Errorf("NUMA nodes %s of task %d are not available on %s, which has %s: use --mem-bind=local",
			formatMask(o.setOf(task)), p.ranks[task], p.node, formatMask(available))
	}
	return nodes, nil
}

// nodesOf returns the NUMA nodes on which a task can run; none: unknown.
func (p *planner) nodesOf(task int) []int {
	switch {
	case len(p.cpus) == 0:
		return nil
	case len(p.bound[task]) > 0:
		return distinct(p.bound[task], numaOf)
	}
	return distinct(p.jobCPUs(), numaOf)
}
