package core

import (
	"fmt"
	"strings"
)

// JobState is where a job is in its life. Names and short codes are Slurm's. The
// numbers are part of the log and of snapshots and are never reused.
type JobState uint8

// The states of a job.
const (
	JobPending     JobState = 1  // waits to start
	JobRunning     JobState = 2  // has its nodes
	JobSuspended   JobState = 3  // stopped, and may run on
	JobCompleting  JobState = 4  // told to end, its processes not yet reported gone
	JobCompleted   JobState = 5  // exited with code 0
	JobCancelled   JobState = 6  // ended because somebody asked for it
	JobFailed      JobState = 7  // ended with another exit code or by a signal, or could not start
	JobTimeout     JobState = 8  // reached its time limit
	JobNodeFail    JobState = 9  // one of its nodes went down
	JobPreempted   JobState = 10 // made way for another
	JobOutOfMemory JobState = 11 // used more memory than it had
	JobDeadline    JobState = 12 // could no longer be over by its deadline
	JobBootFail    JobState = 13 // a node fault or a failed prolog prevented its launch

	// JobRequeued is how an attempt ended whose job was queued again at somebody's word. Only
	// records of attempts have it, never a job's own.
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

// Terminal reports whether a job in this state is over.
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
	return 0, Errorf(Invalid, "unknown job state %q: states are Slurm's, such as PENDING (PD), RUNNING (R), COMPLETED (CD)", text)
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

// Reason says why a pending job waits or why a job ended as it did, in one word of
// Slurm's. The empty reason is shown as "None".
type Reason string

// The reasons Rowel gives today.
const (
	ReasonNone              Reason = ""
	ReasonPolicy            Reason = "Policy"            // the policy defers it; the message has its name and reason
	ReasonPriority          Reason = "Priority"          // jobs of higher priority are ahead
	ReasonResources         Reason = "Resources"         // fits, but not now
	ReasonBadConstraints    Reason = "BadConstraints"    // no node could ever hold it
	ReasonNodesNotAvailable Reason = "ReqNodeNotAvail"   // nodes that could hold it are down or drained
	ReasonJobArrayTaskLimit Reason = "JobArrayTaskLimit" // the array's %limit is reached
	ReasonDependency        Reason = "Dependency"        // others have to start or end first
	ReasonBeginTime         Reason = "BeginTime"         // it is too early
	ReasonDeadline          Reason = "DeadLine"          // DEADLINE: it could no longer end in time
	ReasonJobHeldUser       Reason = "JobHeldUser"       // held, its owner may release it
	ReasonJobHeldAdmin      Reason = "JobHeldAdmin"      // held by an operator
	ReasonNonZeroExitCode   Reason = "NonZeroExitCode"   // FAILED: its exit code was not 0
	ReasonRaisedSignal      Reason = "RaisedSignal"      // FAILED: ended by a signal
	ReasonTimeLimit         Reason = "TimeLimit"         // TIMEOUT: it ran to its time limit
	ReasonJobLaunchFailure  Reason = "JobLaunchFailure"  // FAILED: its first process could not start
	ReasonNodeDown          Reason = "NodeDown"          // NODE_FAIL: its node went down, or lost it
	ReasonOutOfMemory       Reason = "OutOfMemory"       // OUT_OF_MEMORY: it needed more than it asked for
)

// ReasonDependencyNeverSatisfied says that a job waits for what can no longer happen.
const ReasonDependencyNeverSatisfied Reason = "DependencyNeverSatisfied" // its dependencies can no longer be met

// String returns the reason as squeue shows it.
func (r Reason) String() string {
	if r == ReasonNone {
		return "None"
	}
	return string(r)
}
