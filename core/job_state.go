package core

import (
	"fmt"
	"strings"
)

// JobState is the state of a job, with Slurm's names and short codes. The numbers are stored in the log and
// in snapshots, and are never reused.
type JobState uint8

// The states of a job.
const (
	JobPending     JobState = 1  // waiting to start
	JobRunning     JobState = 2  // its nodes are allocated
	JobSuspended   JobState = 3  // paused; can be resumed
	JobCompleting  JobState = 4  // being terminated, or running its epilog
	JobCompleted   JobState = 5  // exited with code 0
	JobCancelled   JobState = 6  // cancelled by a user
	JobFailed      JobState = 7  // ended with another exit code or by a signal, or could not start
	JobTimeout     JobState = 8  // reached its time limit
	JobNodeFail    JobState = 9  // one of its nodes went down
	JobPreempted   JobState = 10 // terminated by preemption
	JobOutOfMemory JobState = 11 // exceeded its memory limit
	JobDeadline    JobState = 12 // could no longer finish by its deadline
	JobBootFail    JobState = 13 // a node fault or a failed prolog prevented its launch

	// JobRequeued is the final state of an attempt that was requeued on request. Only the records of attempts
	// have it, never a job's own record.
	JobRequeued JobState = 14
)

type jobStateInfo struct {
	name, code string
	next       []JobState
}

// ends are the states a job's processes can leave it in.
var ends = []JobState{
	JobCompleted, JobCancelled, JobFailed, JobTimeout, JobNodeFail,
	JobPreempted, JobOutOfMemory, JobDeadline, JobBootFail,
}

var jobStates = map[JobState]jobStateInfo{
	JobPending:     {"PENDING", "PD", []JobState{JobRunning, JobCancelled, JobDeadline}},
	JobRunning:     {"RUNNING", "R", append([]JobState{JobCompleting, JobSuspended, JobPending}, ends...)},
	JobSuspended:   {"SUSPENDED", "S", append([]JobState{JobRunning, JobCompleting, JobPending}, ends...)},
	JobCompleting:  {"COMPLETING", "CG", append([]JobState{JobPending}, ends...)},
	JobCompleted:   {"COMPLETED", "CD", nil},
	JobCancelled:   {"CANCELLED", "CA", nil},
	JobFailed:      {"FAILED", "F", nil},
	JobTimeout:     {"TIMEOUT", "TO", nil},
	JobNodeFail:    {"NODE_FAIL", "NF", nil},
	JobPreempted:   {"PREEMPTED", "PR", nil},
	JobOutOfMemory: {"OUT_OF_MEMORY", "OOM", nil},
	JobDeadline:    {"DEADLINE", "DL", nil},
	JobBootFail:    {"BOOT_FAIL", "BF", nil},
	JobRequeued:    {"REQUEUED", "RQ", nil},
}

// String returns Slurm's name of the state, such as "PENDING".
func (s JobState) String() string {
	if info, ok := jobStates[s]; ok {
		return info.name
	}
	return fmt.Sprintf("STATE_%d", uint8(s))
}

// Code returns Slurm's short code of the state, such as "PD".
func (s JobState) Code() string {
	if info, ok := jobStates[s]; ok {
		return info.code
	}
	return "?"
}

// Known reports whether s is one of the states above.
func (s JobState) Known() bool {
	_, ok := jobStates[s]
	return ok
}

// Terminal reports whether a job in this state has finished.
func (s JobState) Terminal() bool {
	info, ok := jobStates[s]
	return ok && info.next == nil
}

// Allocated reports whether a job in this state holds resources on its nodes.
func (s JobState) Allocated() bool {
	return s == JobRunning || s == JobSuspended || s == JobCompleting
}

// CanBecome reports whether a job may go from s to next.
func (s JobState) CanBecome(next JobState) bool {
	for _, legal := range jobStates[s].next {
		if legal == next {
			return true
		}
	}
	return false
}

// ParseJobState returns the state with this name or short code, in any case.
func ParseJobState(text string) (JobState, error) {
	for s := JobPending; s.Known(); s++ {
		if strings.EqualFold(text, s.String()) || strings.EqualFold(text, s.Code()) {
			return s, nil
		}
	}
	return 0, Refuse(Invalid, "job_state_unknown", text)
}

// MarshalText writes the state's name.
func (s JobState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads a state's name or short code.
func (s *JobState) UnmarshalText(text []byte) error {
	parsed, err := ParseJobState(string(text))
	if err != nil {
		return err
	}
	*s = parsed
	return nil
}

// Reason is Slurm's reason code for why a job is pending or how it ended. The empty reason is shown as
// "None".
type Reason string

// The general reason codes.
const (
	ReasonNone              Reason = ""
	ReasonPolicy            Reason = "Policy"            // the policy defers it; the message has its name and reason
	ReasonPriority          Reason = "Priority"          // jobs of higher priority are ahead
	ReasonResources         Reason = "Resources"         // waiting for resources to become free
	ReasonBadConstraints    Reason = "BadConstraints"    // no node can ever satisfy its request
	ReasonNodesNotAvailable Reason = "ReqNodeNotAvail"   // the suitable nodes are down or drained
	ReasonJobArrayTaskLimit Reason = "JobArrayTaskLimit" // the array's %limit is reached
	ReasonDependency        Reason = "Dependency"        // waiting for other jobs to start or end
	ReasonBeginTime         Reason = "BeginTime"         // its begin time has not been reached
	ReasonDeadline          Reason = "DeadLine"          // DEADLINE: it could no longer end in time
	ReasonJobHeldUser       Reason = "JobHeldUser"       // held, its owner may release it
	ReasonJobHeldAdmin      Reason = "JobHeldAdmin"      // held by an operator
	ReasonNonZeroExitCode   Reason = "NonZeroExitCode"   // FAILED: its exit code was not 0
	ReasonRaisedSignal      Reason = "RaisedSignal"      // FAILED: ended by a signal
	ReasonTimeLimit         Reason = "TimeLimit"         // TIMEOUT: it ran to its time limit
	ReasonJobLaunchFailure  Reason = "JobLaunchFailure"  // FAILED: its first process could not start
	ReasonNodeDown          Reason = "NodeDown"          // NODE_FAIL: its node went down, or lost track of it
	ReasonOutOfMemory       Reason = "OutOfMemory"       // OUT_OF_MEMORY: it used more memory than it requested
)

// ReasonDependencyNeverSatisfied is the reason of a job whose dependencies can no longer be met.
const ReasonDependencyNeverSatisfied Reason = "DependencyNeverSatisfied" // its dependencies can no longer be met

// String returns the reason as squeue shows it.
func (r Reason) String() string {
	if r == ReasonNone {
		return "None"
	}
	return string(r)
}
