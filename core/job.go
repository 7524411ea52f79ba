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

// Unlimited is the time limit of a job that has none.
const Unlimited time.Duration = 0

// DefaultPartition is the only partition of a cluster whose specification defines none.
const DefaultPartition = "main"

// BasePriority is the priority of a job with no priority adjustment.
const BasePriority = 1 << 20

// Job is one record of the queue: a job, one started or finished array element, or all unstarted elements of
// an array. A *Job from a View is shared and must not be changed.
type Job struct {
	ID    JobID
	Spec  *JobSpec
	State JobState
	Held  Hold // until it is released, a held job does not start, or resume if suspended

	// Interactive marks an allocation of salloc or srun, which has no batch script. It is set from feature level 4.
	Interactive bool

	// These are set from feature level 5.
	Result       JobState // the final state of a COMPLETING job whose processes have exited by themselves; else 0
	FailedStarts uint8    // attempts of which nothing ran, through no fault of a node
	ArrayFailed  bool     // a forgotten element of its array has failed

	Reason   Reason
	Message  string  // explains Reason, with names and values; may be empty
	Coded    Message // Message as a code, from feature level 6; read it with CodedMessage
	Priority uint32
	Attempt  uint32 // 0 until first started; grows with each start

	// ArrayID is the ID of the record's array, or 0 for other jobs. The record of the unstarted elements
	// keeps the array's own ID and lists their indices in ArrayPending. It finally becomes the record of the
	// last element. From feature level 10, many elements that were cancelled together also share a record.
	ArrayID      JobID
	ArrayIndex   uint32   // when ArrayID is set and ArrayPending is empty
	ArrayRunning uint32   // in the record of the unstarted elements: elements that hold resources now
	ArrayPending IndexSet // in the same record: the unstarted indices

	Awaits *Awaits // unmet dependencies; nil: none

	Placements []Placement // rank order; the batch script runs on the first
	Placed     *Placer     // nil: not placed yet; read it with PlacedBy

	SubmittedAt time.Time
	StartedAt   time.Time // when its nodes were allocated
	EndedAt     time.Time

	Pause *Pause // nil: never suspended, preempted, released or requeued; read it with Paused

	ExitCode    int32  // as wait(2) gives it; 0 when ended by a signal
	Signal      int32  // the signal that ended it, or 0
	Usage       Usage  // as reported by its agent when it ended
	CancelledBy string // set once a cancel was accepted
	RequeuedBy  string // set from an accepted requeue until its processes exit, and in that attempt's record

	ModifyIndex uint64 // Raft index of the last change
}

// CodedMessage returns Message as a code with arguments.
func (j *Job) CodedMessage() Message {
	if j.Coded == (Message{}) {
		return Text(j.Message)
	}
	return j.Coded
}

// Placer identifies the policy and the cycle that placed a job.
type Placer struct {
	Policy string // such as "backfill@1.0.0"
	Cycle  uint64 // scheduling cycle number

	// Billing is the allocation's weighted size, if Weighted. They are set from feature level 5.
	Billing  uint64
	Weighted bool // billing weights applied when the job started

	JobsPerCPU uint32 // how many jobs of its partition may share its CPUs; 0: it shares none. From feature level 5

	Restarts uint32 // only if RestartCount cannot tell; read it with Job.Restarts. From feature level 8

	Blocked string // see Start.Blocked. From feature level 8

	IMEXChannel uint32 // 0: its nodes have none, or use DefaultIMEXChannel. From feature level 9

	Imported Columns // see Job.Imported
}

// DefaultIMEXChannel returns the one of count IMEX channels that a job has if none was allocated to it. For a heterogeneous
// job, id is its leader's. count is at least 2.
func DefaultIMEXChannel(id JobID, count uint32) uint32 {
	return 1 + uint32((uint64(id)-1)%uint64(count-1))
}

// PlacedBy returns the policy and the cycle that placed the job.
func (j *Job) PlacedBy() Placer {
	if j.Placed == nil {
		return Placer{}
	}
	return *j.Placed
}

// Pause records a job's suspension, preemption, release, failure and requeues. It is a separate struct because few jobs have one.
// It is replaced, never modified.
type Pause struct {
	// A suspended job keeps its memory and generic resources, and releases its CPUs.
	Since       time.Time     // set until it resumes or its processes exit
	Earlier     time.Duration // total duration of earlier suspensions
	PreemptedBy JobID         // the job that is preempting it, or that ended it; 0: none

	Released time.Time // when its last hold or dependency ended; set from feature level 5
	Recovery Recovery  // likewise

	// These are set from feature level 6.
	Backoff Backoff
	Freed   time.Time // when a job that it preempted last exited
	End     HeldEnd
	Grace   Grace
	Next    NextAttempt

	// A limit on accruing jobs stops a pending job's age, which then counts from Accrues. Set from feature level 6.
	NotAccruing bool
	Accrues     time.Time
	Unbilled    bool // the present suspension costs nothing

	Failure *Failure // nil: none; read it with Job.Failed

	// Rerun is why an automation has had the job run again. Feature level 9.
	Rerun Message

	EarlierNodes string // host list of the last attempt before this one that had nodes. Feature level 9

	// UntilSave is for how long a restored attempt had been suspended when it was saved. Feature level 9.
	UntilSave time.Duration
}

// RerunForNode returns the node for whose fault an automation has had the job run again, or "".
func (j *Job) RerunForNode() string {
	if j.Pause == nil || j.Pause.Rerun.Code() != "node_blamed" {
		return ""
	}
	if arguments, _ := j.Pause.Rerun.Parts(); len(arguments) > 0 {
		return arguments[0]
	}
	return ""
}

// NextAttempt holds the changes to a started job that take effect when it is requeued.
type NextAttempt struct {
	Held   Hold
	HeldBy string
	Spec   *JobSpec // nil: unchanged
}

// Suspended reports whether the job has ever been suspended.
func (p Pause) Suspended() bool { return !p.Since.IsZero() || p.Earlier > 0 }

// Paused returns the job's suspension and preemption data.
func (j *Job) Paused() Pause {
	if j.Pause == nil {
		return Pause{}
	}
	return *j.Pause
}

// SetPause replaces the job's suspension and preemption data.
func (j *Job) SetPause(p Pause) {
	j.Pause = nil
	if p != (Pause{}) {
		j.Pause = &p
	}
}

// ArrayMaster reports whether the record represents unstarted elements of an array, pending or cancelled.
func (j *Job) ArrayMaster() bool { return !j.ArrayPending.Empty() }

// QueuedAgain reports whether the record is a finished attempt of a job that was requeued. The history has
// such records in addition to the job's own.
func (j *Job) QueuedAgain() bool { return j.State.Terminal() && j.RequeuedBy != "" }

// PayloadID returns the ID under which the job's payload is kept.
func (j *Job) PayloadID() JobID {
	if j.ArrayID != 0 {
		return j.ArrayID
	}
	return j.ID
}

// DisplayID returns the job's ID as squeue prints it: "12", "12_3" for an array element, "12_[4-7%2]" for
// the unstarted elements, or "12+1" for a component of a heterogeneous job.
func (j *Job) DisplayID() string {
	switch {
	case j.HetLeader() != 0:
		return fmt.Sprintf("%d+%d", j.HetLeader(), j.Spec.Terms.HetOffset)
	case j.ArrayID == 0:
		return j.ID.String()
	case !j.ArrayMaster():
		return fmt.Sprintf("%d_%d", j.ArrayID, j.ArrayIndex)
	case j.Spec.Array != nil && j.Spec.Array.MaxAtOnce > 0:
		return fmt.Sprintf("%d_[%s%%%d]", j.ArrayID, j.ArrayPending, j.Spec.Array.MaxAtOnce)
	}
	return fmt.Sprintf("%d_[%s]", j.ArrayID, j.ArrayPending)
}

// Startable returns how many times the record may be started now: 1 for a plain pending job, the elements
// that %limit allows for an array, and 0 if it is held or not pending. For a requeued array element it does
// not check %limit, which needs the state.
func (j *Job) Startable() uint32 {
	if j.State != JobPending || j.Held != NotHeld {
		return 0
	}
	if !j.ArrayMaster() {
		return 1
	}
	count := j.NextIndices().Len()
	if j.Spec.Array != nil && j.Spec.Array.MaxAtOnce > 0 {
		count = min(count, j.Spec.Array.MaxAtOnce-min(j.Spec.Array.MaxAtOnce, j.ArrayRunning))
	}
	return count
}

// NextIndices returns the unstarted elements of an array's record that start first: those whose aftercorr dependencies
// are met, if it has any.
func (j *Job) NextIndices() IndexSet {
	if j.Awaits.HasReady() {
		return j.Awaits.Ready
	}
	return j.ArrayPending
}

// Holds returns the resources that the job currently holds in one of its placements.
func (j *Job) Holds(p Placement) Resources {
	if p.Released {
		return Resources{}
	}
	if !j.Paused().Since.IsZero() {
		p.CPUs = 0
	}
	if !p.YieldsShare {
		p.MemoryMiB += p.MemoryShareMiB
	}
	return p.Resources
}

// Ran returns the job's run time at the given time, or at its end if that is earlier.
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

// ExpectedEnd returns when a running job reaches its time limit, and false if it has none. For a suspended
// job it ignores the current suspension.
func (j *Job) ExpectedEnd() (time.Time, bool) {
	if j.Spec.TimeLimit == Unlimited || j.StartedAt.IsZero() {
		return time.Time{}, false
	}
	return j.StartedAt.Add(j.Spec.TimeLimit + j.Paused().Earlier), true
}

// ShareOf returns the job's allocation on a node, or its per-node request if it has no placement there.
func (j *Job) ShareOf(node string) Resources { return j.PlacementOn(node).Resources }

// PlacementOn is ShareOf with the rest of the placement.
func (j *Job) PlacementOn(node string) Placement {
	for i := range j.Placements {
		if j.Placements[i].Node == node {
			return j.Placements[i]
		}
	}
	return Placement{Node: node, Resources: j.Spec.PerNode(max(1, uint32(len(j.Placements))))}
}

// Transition moves the job to the next state, or returns a Conflict error if that transition is not allowed.
func (j *Job) Transition(next JobState) error {
	if !j.State.CanBecome(next) {
		return Refuse(Conflict, "job_transition_invalid", j.DisplayID(), j.State, next)
	}
	j.State = next
	return nil
}

// NodeNames returns the names of the job's nodes in rank order. It is never nil.
func (j *Job) NodeNames() []string {
	names := make([]string, len(j.Placements))
	for i, p := range j.Placements {
		names[i] = p.Node
	}
	return names
}

// NeededNodes returns the nodes whose failure ends the job: all of them or, with NoKill, the first. Each component of a
// heterogeneous job has its own first node.
func (j *Job) NeededNodes() []string {
	names := j.NodeNames()
	if j.Spec.On().NoKill && len(names) > 0 {
		return names[:1]
	}
	return names
}

// FirstIndex returns the first array index of a record, or 0.
func (j *Job) FirstIndex() uint32 {
	if j.ArrayMaster() {
		return j.ArrayPending.First()
	}
	return j.ArrayIndex
}

// BatchHost returns the node that runs the job's script, or "" before the job starts.
func (j *Job) BatchHost() string {
	if len(j.Placements) == 0 {
		return ""
	}
	return j.Placements[0].Node
}
