package queue

import "github.com/rowelhq/rowel/core"

// resize gives a copy of a spec the changed amounts, as its own request.
func resize(spec *core.JobSpec, c *core.SizeChanges) {
	spec.RestoreRequest()
	size, omitted := spec.Size(), spec.From().Omitted
	onePerNode := size.Tasks == size.Nodes
	Set(&size.CPUsPerTask, c.CPUsPerTask)
	Set(&size.TasksPerNode, c.TasksPerNode)
	Set(&size.CPUsPerNode, c.CPUsPerNode)
	Set(&size.Gres, c.Gres)
	Set(&size.GresPerJob, c.GresPerJob)
	Set(&size.GresPerTask, c.GresPerTask)
	Set(&size.Licenses, c.Licenses)
	Set(&size.Nodes, c.Nodes)
	ceil := func(total, each uint32) uint32 { return total/max(each, 1) + min(total%max(each, 1), 1) }
	switch {
	case c.Tasks != nil:
		if size.Tasks = *c.Tasks; c.CPUs != nil && c.CPUsPerTask == nil {
			size.CPUsPerTask = ceil(*c.CPUs, size.Tasks)
		}
	case c.CPUs != nil:
		size.Tasks, size.CPUsPerTask = ceil(*c.CPUs, size.CPUsPerTask), min(size.CPUsPerTask, *c.CPUs)
	case c.TasksPerNode != nil || c.Nodes != nil && (onePerNode || size.TasksPerNode > 0):
		size.Tasks = uint32(min(uint64(size.Nodes)*uint64(max(size.TasksPerNode, 1)), core.MaxTasksPerJob+1))
	case c.Nodes != nil:
		size.Tasks = max(size.Tasks, size.Nodes)
	}
	switch {
	case c.Nodes != nil:
		size.MaxNodes = 0
	case size.Tasks == spec.Tasks && c.GresPerJob == nil:
	case size.TasksPerNode > 0:
		size.Nodes, size.MaxNodes = ceil(size.Tasks, size.TasksPerNode), 0
	case spec.Omits(core.OmittedNodes) && size.Nodes == 1:
		size.MaxNodes = min(max(size.Tasks, size.GresPerJob.Count("gpu")), core.MaxNodesPerJob)
	default:
		size.Nodes, size.MaxNodes = min(size.Nodes, size.Tasks), min(size.MaxNodes, size.Tasks)
	}
	if Set(&size.MaxNodes, c.MaxNodes); c.Nodes != nil {
		omitted &^= core.OmittedNodes
	}
	if size.CPUsPerTask != spec.CPUsPerTask || c.CPUsPerTask != nil {
		size.CPUsPerGPU, omitted = 0, omitted&^core.OmittedCPUs
	}
	if c.MemoryMiB != nil || c.MemPerCPU != nil {
		size.MemoryMiB, size.MemPerCPU, size.MemPerGPU = 0, 0, 0
		Set(&size.MemoryMiB, c.MemoryMiB)
		Set(&size.MemPerCPU, c.MemPerCPU)
		spec.Terms = new(*spec.On())
		spec.Terms.AllMemory = size.MemoryMiB == 0 && size.MemPerCPU == 0
	}
	spec.Resize(size)
	if spec.On().MemPerGPU > 0 && spec.PerNode(1).MemoryMiB == 0 { // without GPUs it would mean unlimited memory
		size.MemPerGPU = 0
		spec.Resize(size)
	}
	if omitted |= core.OmittedMemory; spec.RequestsMemory() {
		omitted &^= core.OmittedMemory
	}
	spec.SetOmitted(omitted)
}
