package core

// This file turns a job's request on a node into what it holds there.

// Rounded returns a request for one node as that node must be able to serve it: with whole cores of so many threads if
// the job takes those, and the memory for them. Uncounted memory per CPU is needed only once, as in Slurm.
func (s *JobSpec) Rounded(need Resources, threads uint32) Resources {
	layout := s.On().Layout
	need = layout.Charge(need, threads)
	switch {
	case s.On().UncountedMemory:
		need.MemoryMiB = s.MemoryMiB + s.MemPerCPU
	case layout.WholeCores && s.MemPerCPU > 0:
		need.MemoryMiB = s.MemPerCPU * uint64(layout.MemoryCPUs(need.CPUs, threads))
	}
	return need
}

// Counted returns the part of a rounded request that must be free on the node.
func (s *JobSpec) Counted(rounded Resources) Resources {
	if s.On().UncountedMemory {
		rounded.MemoryMiB = 0
	}
	return rounded
}

// Charged is Counted of Rounded.
func (s *JobSpec) Charged(need Resources, threads uint32) Resources {
	return s.Counted(s.Rounded(need, threads))
}

// StartsAlone reports whether the job takes all of some resource of its nodes, and so needs idle ones.
func (s *JobSpec) StartsAlone() bool { return s.Exclusive || s.On().NodeMemory }

// LacksMemory reports whether the job would hold no memory although its partition counts that.
func (s *JobSpec) LacksMemory() bool {
	return !s.RequestsMemory() && !s.StartsAlone() && !s.On().UncountedMemory
}

// StartsBesideSuspended reports whether a job that starts alone may still do so, from feature level 6, where jobs are
// suspended. It then holds the memory and the generic resources that those leave.
func (s *JobSpec) StartsBesideSuspended() bool { return s.Exclusive && !s.On().NodeMemory }

// Takes returns what a job with this charged request takes of a node's free resources.
func (s *JobSpec) Takes(charged, free Resources) Resources {
	on, held := s.On(), free
	if !s.Exclusive {
		held = charged.From(free)
	} else if free.Shards != "" { // it has the GPUs whole
		held.Gres, held.Shards = free.Gres.without(GresShard), ""
	}
	switch {
	case on.UncountedMemory:
		held.MemoryMiB = 0
	case on.NodeMemory:
		held.MemoryMiB = free.MemoryMiB
	case on.ExactMemory && s.RequestsMemory():
		asked := s.MemoryMiB + s.MemPerCPU*uint64(held.CPUs) + on.MemPerGPU*uint64(held.Gres.Count("gpu"))
		held.MemoryMiB = min(asked, free.MemoryMiB)
	}
	return held
}
