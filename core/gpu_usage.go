package core

// GPUUsage is a job's use of its GPUs, summed over them: two busy GPUs are 200 percent. Percent and MemoryMiB are the
// latest sample in a measurement, and the peaks in a record. The zero value means not measured.
type GPUUsage struct {
	Percent     uint32
	MeanPercent uint32 // over all samples
	MemoryMiB   uint32

	HasPercent, HasMemory bool
}

// Plus returns u and other together.
func (u GPUUsage) Plus(other GPUUsage) GPUUsage {
	return GPUUsage{
		Percent: u.Percent + other.Percent, MeanPercent: u.MeanPercent + other.MeanPercent, MemoryMiB: u.MemoryMiB + other.MemoryMiB,
		HasPercent: u.HasPercent || other.HasPercent, HasMemory: u.HasMemory || other.HasMemory,
	}
}

// GPUUsage returns the sum of what the job's nodes have recorded at its end.
func (j *Job) GPUUsage() (sum GPUUsage) {
	for i := range j.Placements {
		sum = sum.Plus(j.Placements[i].GPU)
	}
	return sum
}

// MilliGPUs returns the whole GPUs and the shards of an allocation, in thousandths of a GPU.
func (r Resources) MilliGPUs() uint64 {
	return 1000*uint64(r.Gres.Count(GresGPU)) + r.Shards.MilliGPUs()
}

// TaskUsage is one measurement over the tasks of a step.
type TaskUsage struct {
	Max     uint32 // the highest peak of any task
	MaxTask uint32
	MaxNode string // empty: not measured
	Total   uint64 // the latest samples of running tasks, and the peaks of finished ones
}

// Count returns the measurement times a unit.
func (t TaskUsage) Count(unit uint64) TaskCount {
	return TaskCount{uint64(t.Max) * unit, t.MaxTask, t.MaxNode, t.Total * unit}
}

func (t TaskUsage) plus(other TaskUsage) TaskUsage {
	sum := t.Count(1).Plus(other.Count(1))
	return TaskUsage{uint32(sum.Max), sum.MaxTask, sum.MaxNode, sum.Total}
}

// OfTask returns memory and utilization as the usage of one task, given its latest sample and, in u, its peaks.
func (u GPUUsage) OfTask(latest GPUUsage, rank uint32, node string) (memory, utilization TaskUsage) {
	if u.HasMemory {
		memory = TaskUsage{u.MemoryMiB, rank, node, uint64(latest.MemoryMiB)}
	}
	if u.HasPercent {
		utilization = TaskUsage{u.Percent, rank, node, uint64(latest.Percent)}
	}
	return memory, utilization
}
