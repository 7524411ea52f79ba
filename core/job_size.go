package core

// JobSize is the resources of a JobSpec.
type JobSize struct {
	Nodes, MaxNodes, Tasks, CPUsPerTask     uint32
	MemoryMiB, MemPerCPU, MemPerGPU         uint64
	TasksPerNode, CPUsPerNode, CPUsPerGPU   uint32
	Gres, GresPerTask, GresPerJob, Licenses Gres
	Exclusive                               bool
}

// Size returns the size that the job requests.
func (s *JobSpec) Size() JobSize {
	on := s.On()
	return JobSize{
		s.Nodes, s.MaxNodes, s.Tasks, s.CPUsPerTask, s.MemoryMiB, s.MemPerCPU, on.MemPerGPU,
		on.TasksPerNode, on.CPUsPerNode, on.CPUsPerGPU, s.Gres, on.GresPerTask, on.GresPerJob, on.Licenses, s.Exclusive,
	}
}

// Resize sets the size that the job requests. It copies the terms if they change, since specs share them.
func (s *JobSpec) Resize(to JobSize) {
	s.Nodes, s.MaxNodes, s.Tasks, s.CPUsPerTask = to.Nodes, to.MaxNodes, to.Tasks, to.CPUsPerTask
	s.MemoryMiB, s.MemPerCPU, s.Gres, s.Exclusive = to.MemoryMiB, to.MemPerCPU, to.Gres, to.Exclusive
	if to != s.Size() {
		terms := *s.On()
		terms.MemPerGPU, terms.TasksPerNode = to.MemPerGPU, to.TasksPerNode
		terms.CPUsPerNode, terms.CPUsPerGPU = to.CPUsPerNode, to.CPUsPerGPU
		terms.GresPerTask, terms.GresPerJob, terms.Licenses = to.GresPerTask, to.GresPerJob, to.Licenses
		s.Terms = &terms
	}
}
