package core

// JobSize is the nodes, tasks, CPUs and memory of a JobSpec.
type JobSize struct {
	Nodes, MaxNodes, Tasks, CPUsPerTask uint32
	MemoryMiB, MemPerCPU, MemPerGPU     uint64
}

// Size returns the size that the job requests.
func (s *JobSpec) Size() JobSize {
	return JobSize{s.Nodes, s.MaxNodes, s.Tasks, s.CPUsPerTask, s.MemoryMiB, s.MemPerCPU, s.On().MemPerGPU}
}

// Resize sets the size that the job requests. It copies the terms if they change, since specs share them.
func (s *JobSpec) Resize(to JobSize) {
	s.Nodes, s.MaxNodes, s.Tasks, s.CPUsPerTask = to.Nodes, to.MaxNodes, to.Tasks, to.CPUsPerTask
	s.MemoryMiB, s.MemPerCPU = to.MemoryMiB, to.MemPerCPU
	if to.MemPerGPU != s.On().MemPerGPU {
		terms := *s.On()
		terms.MemPerGPU = to.MemPerGPU
		s.Terms = &terms
	}
}
