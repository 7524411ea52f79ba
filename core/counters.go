package core

// Counters are what a job's processes on one node have consumed. They are recorded from feature level 7.
type Counters struct {
	ReadBytes    uint64 // by system calls, also from pipes and the page cache, as in Slurm
	WrittenBytes uint64
	Joules       uint64 // 0: not measured
}

// Counters returns the sum of what the job's nodes have recorded at its end.
func (j *Job) Counters() (sum Counters) {
	for i := range j.Placements {
		on := j.Placements[i].Counters
		sum = Counters{sum.ReadBytes + on.ReadBytes, sum.WrittenBytes + on.WrittenBytes, sum.Joules + on.Joules}
	}
	return sum
}

// TaskCount is one counter over the tasks of a step.
type TaskCount struct {
	Max     uint64 // of any task
	MaxTask uint32
	MaxNode string // empty: not measured
	Total   uint64
}

// Plus returns the count of the tasks of both.
func (t TaskCount) Plus(other TaskCount) TaskCount {
	if other.Max > t.Max || t.MaxNode == "" {
		t, other = other, t
	}
	t.Total += other.Total
	return t
}

// SetCounters makes the counters of a step those of one task.
func (u *StepUsage) SetCounters(c Counters, rank uint32, node string) {
	u.DiskRead = TaskCount{c.ReadBytes, rank, node, c.ReadBytes}
	u.DiskWritten = TaskCount{c.WrittenBytes, rank, node, c.WrittenBytes}
	if c.Joules > 0 {
		u.Energy = TaskCount{c.Joules, rank, node, c.Joules}
	}
}
