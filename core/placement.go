package core

import "time"

// Placement is a job's allocation on one node.
type Placement struct {
	Node string `json:"node"`
	Resources

	// MemoryShareMiB is reserved for a job that requests no memory. It is no limit, and is not billed. Feature level 10.
	MemoryShareMiB uint64 `json:"-"`

	// YieldsShare means that the node does not count the share as allocated, because preemption may suspend the job.
	YieldsShare bool `json:"-"`

	Tasks uint32 `json:"-"` // 0: the job's tasks are spread evenly. It is set from feature level 5

	// Released means that nothing of the COMPLETING job is left on this node, which is free for others. It is set from
	// feature level 7.
	Released bool  `json:"-"`
	Usage    Usage `json:"-"` // of its tasks on this node, unless it is the first; included in Job.Usage

	// SystemTime is the job's CPU time in the kernel on this node, also on the first. It is recorded from feature
	// level 4. As a field of Usage it would enlarge every pending job.
	SystemTime time.Duration `json:"-"`
	GPU        GPUUsage      `json:"-"` // likewise
	Counters   Counters      `json:"-"`
}

// SystemTime returns the part of Usage.CPUTime spent in the kernel.
func (j *Job) SystemTime() (sum time.Duration) {
	for _, p := range j.Placements {
		sum += p.SystemTime
	}
	return sum
}
