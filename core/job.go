package core

import (
	"fmt"
	"strconv"
	"time"
)

// JobID is a job's number: positive, given in order of submission, never reused.
type JobID uint64

// String returns the number in decimal.
func (id JobID) String() string { return strconv.FormatUint(uint64(id), 10) }

// Unlimited is the time limit of a job that may run for ever.
const Unlimited time.Duration = 0

// DefaultPartition is the one partition of a cluster whose specification names none.
const DefaultPartition = "main"

// BasePriority is the priority of a job whose owner asked for no change.
const BasePriority = 1 << 20

// JobSpec is what was asked for. One that a record holds never changes: an update gives
// the record another. The elements of an array share one.
type JobSpec struct {
	Name      string `json:"name"`
	User      string `json:"user"`
	UID       uint32 `json:"uid"`
	GID       uint32 `json:"gid"`
	Partition string `json:"partition"`         // empty: the default; records have one
	Account   string `json:"account,omitempty"` // who pays; empty: the user's default
	QOS       string `json:"qos,omitempty"`     // empty: the account's default
	Comment   string `json:"comment,omitempty"`

	Nodes       uint32        `json:"nodes"`               // at least 1
	MaxNodes    uint32        `json:"max_nodes,omitempty"` // more than Nodes will do, up to this; 0: exactly Nodes
	Tasks       uint32        `json:"tasks"`               // at least 1
	CPUsPerTask uint32        `json:"cpus_per_task"`       // at least 1
	MemoryMiB   uint64        `json:"memory_mib"`          // on each node; 0: not constrained
	MemPerCPU   uint64        `json:"mem_per_cpu_mib,omitempty"`
	Gres        Gres          `json:"gres,omitempty"` // on each node
	TimeLimit   time.Duration `json:"-"`              // whole seconds; Unlimited when 0
	Nice        uint32        `json:"nice"`
	Exclusive   bool          `json:"exclusive,omitempty"` // its nodes run nothing else, and all they have is its own

	Hold      bool `json:"hold,omitempty"`       // held from the start, by its owner
	Requeue   bool `json:"requeue,omitempty"`    // queued again when its node fails
	NoRequeue bool `json:"no_requeue,omitempty"` // never queued again, whoever asks

	WorkDir string `json:"work_dir"`
	Output  string `json:"output"` // pattern; empty: the agent's spool
	Error   string `json:"error"`  // pattern; empty: where Output goes, or the spool

	Array *ArraySpec `json:"array,omitempty"`

	Terms *Terms `json:"terms,omitempty"` // nil: none; read them with On

	Origin *Origin `json:"-"` // nil: unknown; read it with From. It is stored from feature level 4
}

// Origin is how a job was submitted. The client reports it, so it is for display only.
type Origin struct {
	Command string // the batch script's absolute path, or srun's program; empty for --wrap and standard input
	Host    string // short name of the submit host
}

// From returns how the job was submitted.
func (s *JobSpec) From() Origin {
	if s.Origin == nil {
		return Origin{}
	}
	return *s.Origin
}

// ArraySpec asks for one job for each index.
type ArraySpec struct {
	Indices     IndexSet `json:"indices"`
	MaxAtOnce   uint32   `json:"max_at_once,omitempty"` // %limit; 0: all
	Description string   `json:"description"`           // as typed: "0-15%4"
}

// PerNode returns what the job asks for on each node if it gets that many, at least 1.
// Tasks are spread evenly; when they do not divide, every node is charged for the
// fullest one. An exclusive job takes the rest of the node as well.
func (s *JobSpec) PerNode(nodes uint32) Resources {
	tasks := (s.Tasks + nodes - 1) / nodes
	on := s.On()
	sharing := tasks
	if on.Overcommit {
		sharing = 1
	}
	need := Resources{CPUs: max(sharing*s.CPUsPerTask, on.CPUsPerNode), MemoryMiB: s.MemoryMiB, Gres: s.Gres}
	if on.GresPerTask != "" || on.GresPerJob != "" {
		need.Gres = need.Gres.Plus(on.GresPerTask.Times(tasks)).Plus(on.GresPerJob.Over(nodes))
	}
	if on.CPUsPerGPU > 0 {
		need.CPUs = max(need.CPUs, uint32(min(uint64(on.CPUsPerGPU)*uint64(need.Gres.Count("gpu")), MaxTasksPerJob)))
	}
	if s.MemPerCPU > 0 {
		need.MemoryMiB = s.MemPerCPU * uint64(need.CPUs)
	}
	if on.MemPerGPU > 0 {
		need.MemoryMiB = on.MemPerGPU * uint64(need.Gres.Count("gpu"))
	}
	return need
}

// MostNodes returns how many nodes the job may get at most.
func (s *JobSpec) MostNodes() uint32 { return max(s.Nodes, s.MaxNodes) }

// Priority returns the job's place in the queue: higher goes first.
func (s *JobSpec) Priority() uint32 {
	return BasePriority - min(s.Nice, BasePriority)
}

// Payload is what a job runs. It is kept apart from the job because it is large, the
// elements of an array share it, and nobody but an agent needs it.
type Payload struct {
	Script      []byte   // a batch script with its #! line; empty: Argv is the command
	Argv        []string // the script's arguments, or a command that no shell sees
	Environment []string // NAME=value
}

// HoldCommand is the command of a job that runs nothing by itself and holds its nodes for steps
// that its owner starts from outside. Agents put a program of theirs in its place.
const HoldCommand = "rowel-hold"

// Size returns the bytes that the payload takes.
func (p *Payload) Size() int {
	size := len(p.Script)
	for _, s := range p.Argv {
		size += len(s)
	}
	for _, s := range p.Environment {
		size += len(s)
	}
	return size
}

// Placement is a job's share of one node.
type Placement struct {
	Node string `json:"node"`
	Resources
	Usage Usage `json:"-"` // by its tasks there, if its script runs on another node; the job's has it too

	// SystemTime is the job's CPU time in the kernel on this node, also on the first. It is recorded from feature
	// level 4. As a field of Usage it would enlarge every pending job.
	SystemTime time.Duration `json:"-"`
}

// Job is one record of the queue: a job, one started or finished element of an array,
// or all elements of an array that have not started. A *Job that came out of a View is
// shared and must not be changed.
type Job struct {
	ID    JobID
	Spec  *JobSpec
	State JobState
	Held  Hold // does not start until it is released, nor run on if it is suspended

	// Interactive marks an allocation of salloc or srun, which has no batch script. It is set from feature level 4.
	Interactive bool

	Reason   Reason
	Message  string // Reason in words, with names and figures; may be empty
	Priority uint32
	Attempt  uint32 // 0 until first started; grows with each start

	// ArrayID is the ID of the array that this record belongs to, 0 for other jobs.
	// The record of what has not started keeps the array's own ID and lists its indices
	// in ArrayPending; when its last index leaves, it becomes that element's record.
	ArrayID      JobID
	ArrayIndex   uint32   // when ArrayID is set and ArrayPending is empty
	ArrayRunning uint32   // of the record of what has not started: elements that hold resources now
	ArrayPending IndexSet // of the same record

	Awaits *Awaits // of its dependencies what is not met; nil: nothing

	Placements []Placement // rank order; the batch script runs on the first
	Placed     *Placer     // nil: by nobody yet; read it with PlacedBy

	SubmittedAt time.Time
	StartedAt   time.Time // when it was given its nodes
	EndedAt     time.Time

	Pause *Pause // nil: it had none; read it with Paused

	ExitCode    int32  // as wait(2) gives it; 0 when ended by a signal
	Signal      int32  // the signal that ended it, or 0
	Usage       Usage  // as its agent reported it with the end
	CancelledBy string // set once a cancel was accepted
	RequeuedBy  string // set from an accepted requeue until its processes are gone, and in the record of that attempt

	ModifyIndex uint64 // Raft index of the last change
}

// Placer is who gave a job its nodes.
type Placer struct {
	Policy string // such as "backfill@1.0.0"
	Cycle  uint64 // of the scheduler
}

// PlacedBy returns who gave the job its nodes.
func (j *Job) PlacedBy() Placer {
	if j.Placed == nil {
		return Placer{}
	}
	return *j.Placed
}

// Pause is what kept a job from running. It stands apart because few jobs have one, and is
// replaced, never changed.
type Pause struct {
	// A suspended job keeps its memory and generic resources, and its CPUs are others'.
	Since       time.Time     // set until it runs on, or its processes are gone
	Earlier     time.Duration // how long it was suspended before
	PreemptedBy JobID         // the job that it makes way for, or made way for at its end; 0: none
}

// Suspended reports whether the job ever was.
func (p Pause) Suspended() bool { return !p.Since.IsZero() || p.Earlier > 0 }

// Paused returns what kept the job from running.
func (j *Job) Paused() Pause {
	if j.Pause == nil {
		return Pause{}
	}
	return *j.Pause
}

// SetPause replaces what kept the job from running.
func (j *Job) SetPause(p Pause) {
	j.Pause = nil
	if p != (Pause{}) {
		j.Pause = &p
	}
}

// ArrayMaster reports whether the record stands for elements that have not started.
func (j *Job) ArrayMaster() bool { return !j.ArrayPending.Empty() }

// QueuedAgain reports whether the record is of an attempt that is over while its job went
// on. Histories have such records, and the job's own besides.
func (j *Job) QueuedAgain() bool { return j.State.Terminal() && j.RequeuedBy != "" }

// PayloadID returns the ID under which the job's payload is kept.
func (j *Job) PayloadID() JobID {
	if j.ArrayID != 0 {
		return j.ArrayID
	}
	return j.ID
}

// DisplayID returns the job's number as squeue prints it: "12", "12_3" for an element
// of an array, "12_[4-7%2]" for what has not started.
func (j *Job) DisplayID() string {
	switch {
	case j.ArrayID == 0:
		return j.ID.String()
	case !j.ArrayMaster():
		return fmt.Sprintf("%d_%d", j.ArrayID, j.ArrayIndex)
	case j.Spec.Array != nil && j.Spec.Array.MaxAtOnce > 0:
		return fmt.Sprintf("%d_[%s%%%d]", j.ArrayID, j.ArrayPending, j.Spec.Array.MaxAtOnce)
	}
	return fmt.Sprintf("%d_[%s]", j.ArrayID, j.ArrayPending)
}

// Startable returns how many times the record may be started now: 1 for a plain
// pending job, the elements allowed by %limit for an array, 0 if it is not pending or
// is held. For an element of an array that was queued again, only the state knows
// whether the %limit leaves room.
func (j *Job) Startable() uint32 {
	if j.State != JobPending || j.Held != NotHeld {
		return 0
	}
	if !j.ArrayMaster() {
		return 1
	}
	count := j.ArrayPending.Len()
	if j.Spec.Array != nil && j.Spec.Array.MaxAtOnce > 0 {
		count = min(count, j.Spec.Array.MaxAtOnce-min(j.Spec.Array.MaxAtOnce, j.ArrayRunning))
	}
	return count
}

// Holds returns what the job holds of one of its placements.
func (j *Job) Holds(p Placement) Resources {
	if !j.Paused().Since.IsZero() {
		p.CPUs = 0
	}
	return p.Resources
}

// Ran returns for how long the job had run at a time, or at its end if that was before.
func (j *Job) Ran(at time.Time) time.Duration {
	if j.StartedAt.IsZero() {
		return 0
	}
	for _, earlier := range []time.Time{j.EndedAt, j.Paused().Since} {
		if !earlier.IsZero() && earlier.Before(at) {
			at = earlier
		}
	}
	return max(at.Sub(j.StartedAt)-j.Paused().Earlier, 0)
}

// SystemTime returns the part of Usage.CPUTime spent in the kernel.
func (j *Job) SystemTime() (sum time.Duration) {
	for _, p := range j.Placements {
		sum += p.SystemTime
	}
	return sum
}

// ExpectedEnd returns when a running job reaches its time limit, and false if it has
// none. Of a suspended one it is as if it ran on when it was suspended.
func (j *Job) ExpectedEnd() (time.Time, bool) {
	if j.Spec.TimeLimit == Unlimited || j.StartedAt.IsZero() {
		return time.Time{}, false
	}
	return j.StartedAt.Add(j.Spec.TimeLimit + j.Paused().Earlier), true
}

// ShareOf returns what the job holds on a node, or asks for on one if that is none of its
// own.
func (j *Job) ShareOf(node string) Resources {
	for _, placement := range j.Placements {
		if placement.Node == node {
			return placement.Resources
		}
	}
	return j.Spec.PerNode(max(1, uint32(len(j.Placements))))
}

// Transition moves the job to the next state, or returns a Conflict error if a job
// may not go there from where it is.
func (j *Job) Transition(next JobState) error {
	if !j.State.CanBecome(next) {
		return Errorf(Conflict, "job %s is %s and cannot become %s", j.DisplayID(), j.State, next)
	}
	j.State = next
	return nil
}
