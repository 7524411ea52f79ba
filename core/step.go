package core

import (
	"cmp"
	"strconv"
	"time"
)

// StepID numbers the steps of one attempt of a job, from 0.
type StepID uint32

// BatchStep is the ID under which a job's batch script is listed among its steps.
const BatchStep StepID = 0xfffffffb

// InteractiveStep is the shell of salloc on a node. Only imported jobs have ExternStep.
const (
	InteractiveStep = BatchStep - 1
	ExternStep      = BatchStep + 1
)

// String returns the number in decimal, or a name such as "batch".
func (id StepID) String() string {
	switch id {
	case BatchStep:
		return "batch"
	case InteractiveStep:
		return "interactive"
	case ExternStep:
		return "extern"
	}
	return strconv.FormatUint(uint64(id), 10)
}

// StepKey identifies a step.
type StepKey struct {
	Job     JobID
	Attempt uint32
	ID      StepID
}

// Compare orders keys by job, attempt and step ID.
func (k StepKey) Compare(other StepKey) int {
	return cmp.Or(cmp.Compare(k.Job, other.Job), cmp.Compare(k.Attempt, other.Attempt), cmp.Compare(k.ID, other.ID))
}

// Step is the record of one job step: the tasks of one srun call.
type Step struct {
	StepKey
	JobSubmittedAt time.Time // distinguishes jobs of clusters that reused a job ID

	Name    string
	State   JobState
	Message string // why it was ended; may be empty

	Nodes     string // a host list
	NodeCount uint32
	Tasks     uint32
	CPUs      uint32 // on all nodes together, like MemoryMiB and GPUs
	MemoryMiB uint64 // 0: not limited
	GPUs      uint32
	Shards    uint32
	TimeLimit time.Duration // whole seconds; Unlimited: only the job's limit applies

	StartedAt time.Time
	EndedAt   time.Time // zero while it runs
	ExitCode  int32     // the highest of its tasks; 0 if a signal ended that task
	Signal    int32
	Usage     StepUsage

	FirstFailure TaskFailure // zero: no task has failed by itself. It is recorded from feature level 8

	Imported Columns // of a step that ran under Slurm; empty for any other
}

// StepUsage is what the tasks of a step used, each with its child processes. The zero value means not measured.
type StepUsage struct {
	UserTime   time.Duration // of all tasks, in whole microseconds
	SystemTime time.Duration
	MaxRSS     uint64 // bytes: the highest peak of any task
	MaxRSSTask uint32
	MaxRSSNode string
	TotalRSS   uint64 // bytes: the sum of the tasks' peaks
	Tasks      uint32 // the number of tasks that were measured

	GPUMemory      TaskUsage // MiB
	GPUUtilization TaskUsage // percent of one GPU

	DiskRead    TaskCount // bytes
	DiskWritten TaskCount
	Energy      TaskCount // joules; each node's count for its first task

	// The least CPU time of any task, from feature level 9. Without a node, it was not measured.
	MinCPU     time.Duration
	MinCPUTask uint32
	MinCPUNode string
}

// CPUTime returns the user and system time together.
func (u StepUsage) CPUTime() time.Duration { return u.UserTime + u.SystemTime }

// Plus returns the usage of the tasks of both.
func (u StepUsage) Plus(other StepUsage) StepUsage {
	u.UserTime += other.UserTime
	u.SystemTime += other.SystemTime
	u.TotalRSS += other.TotalRSS
	u.Tasks += other.Tasks
	if other.MaxRSS > u.MaxRSS || u.MaxRSSNode == "" {
		u.MaxRSS, u.MaxRSSTask, u.MaxRSSNode = other.MaxRSS, other.MaxRSSTask, other.MaxRSSNode
	}
	if other.MinCPUNode != "" && (other.MinCPU < u.MinCPU || u.MinCPUNode == "") {
		u.MinCPU, u.MinCPUTask, u.MinCPUNode = other.MinCPU, other.MinCPUTask, other.MinCPUNode
	}
	u.GPUMemory, u.GPUUtilization = u.GPUMemory.plus(other.GPUMemory), u.GPUUtilization.plus(other.GPUUtilization)
	u.DiskRead, u.DiskWritten = u.DiskRead.Plus(other.DiskRead), u.DiskWritten.Plus(other.DiskWritten)
	u.Energy = u.Energy.Plus(other.Energy)
	return u
}

// MaxNodes returns the fields that name the nodes of its maximums, and of its minimum.
func (u *StepUsage) MaxNodes() []*string {
	return []*string{
		&u.MaxRSSNode, &u.GPUMemory.MaxNode, &u.GPUUtilization.MaxNode, &u.DiskRead.MaxNode, &u.DiskWritten.MaxNode, &u.Energy.MaxNode,
		&u.MinCPUNode,
	}
}

// Elapsed returns the step's run time at now, or at its end if it has finished.
func (s *Step) Elapsed(now time.Time) time.Duration {
	return max(cmp.Or(s.EndedAt, now).Sub(s.StartedAt), 0)
}

// Size estimates the bytes of memory that the record takes. It is the same on every machine.
func (s *Step) Size() int {
	const fixed = 256
	size := fixed + len(s.Name) + len(s.Message) + len(s.Nodes) + len(s.Imported) + len(s.FirstFailure.Node)
	for _, node := range s.Usage.MaxNodes() {
		size += len(*node)
	}
	return size
}

// RecordSteps passes finished steps to the history of every controller. It is refused as Exhausted while too
// many earlier ones are missing from the leader's history. Result: nil.
type RecordSteps struct {
	Steps        []Step
	HistoryIndex uint64 // up to which the leader's history is complete
}

func (RecordSteps) command() {}

// StepBatch holds the steps of one log entry.
type StepBatch struct {
	Index uint64
	Steps []Step
}
