package core

import (
	"fmt"
	"syscall"
	"time"
)

// Failure is what is known about how an attempt has failed, beyond its exit status. It is recorded from feature level 8.
// It is replaced, never modified.
type Failure struct {
	First TaskFailure // zero: no task of a step has failed

	// OutputOffset is how far the job's error stream had been written when that task failed; 0: unknown.
	OutputOffset uint64
	// Silence is for how long the job had written no output when it reached its time limit; 0: unknown.
	Silence time.Duration

	// These are set for NODE_FAIL, and for the components of a heterogeneous job that end with such an attempt.
	Node   string // the faulty one; empty: unknown
	Cause  string // a health check's name, or a word such as CauseDown
	Blamed bool   // an automation has blamed the node
	Waived bool   // the attempt is not billed

	// These are set from feature level 9.
	Evicted bool    // the job was running when the node was blamed
	Verdict Message // why no node is blamed; zero: its nodes were not checked
}

// The causes of a node's fault that are no health checks.
const (
	CauseDown    = "down"    // it has stopped responding, has rebooted, or was set down
	CauseDrained = "drained" // it has drained itself, as by a failed epilog
	CauseLaunch  = "launch"  // it could not run the job

	// CauseUnconfirmedShutdown is a shutdown that only the job's own srun has reported. Feature level 9.
	CauseUnconfirmedShutdown = "unconfirmed_shutdown"
)

// IsWaivedBy reports whether a partition's rules waive the bill of an attempt that has ended with this failure of a node.
func (f Failure) IsWaivedBy(rules *JobRules) bool {
	return !*rules.BillNodeFailures && f.Cause != CauseUnconfirmedShutdown
}

// TaskFailure is the end of a task that has failed by itself.
type TaskFailure struct {
	Step        StepID
	Task        uint32 // its rank
	Node        string // empty: there is no such task
	At          time.Time
	ExitCode    int32 // 0 if a signal has ended it
	Signal      int32
	OutOfMemory bool
}

// Describe says which task has failed and how, but not when.
func (f TaskFailure) Describe() string {
	who := fmt.Sprintf("task %d of step %s", f.Task, f.Step)
	if f.Step == BatchStep {
		who = "the batch script"
	}
	switch {
	case f.OutOfMemory:
		return fmt.Sprintf("%s on %s ran out of memory", who, f.Node)
	case f.Signal != 0:
		return fmt.Sprintf("%s on %s was killed by signal %d (%v)", who, f.Node, f.Signal, syscall.Signal(f.Signal))
	}
	return fmt.Sprintf("%s on %s exited with code %d", who, f.Node, f.ExitCode)
}

// Failed returns what is recorded about the attempt's failure.
func (j *Job) Failed() Failure {
	if j.Pause == nil || j.Pause.Failure == nil {
		return Failure{}
	}
	return *j.Pause.Failure
}

// SetFailure replaces what is recorded about the attempt's failure.
func (j *Job) SetFailure(f Failure) {
	if f == j.Failed() {
		return
	}
	pause := j.Paused()
	pause.Failure = nil
	if f != (Failure{}) {
		pause.Failure = &f
	}
	j.SetPause(pause)
}

// HasFailure reports whether a task of the attempt has failed, or its end is held open and no success.
func (j *Job) HasFailure() bool {
	return j.Failed().First.Node != "" || (j.EndHeld() && j.Result != JobCompleted)
}

// FirstFailure returns the task that failed first. Without one, a batch script that has failed stands for it.
func (j *Job) FirstFailure() (first TaskFailure, known bool) {
	failure := j.Failed()
	if failure.First.Node != "" {
		return failure.First, true
	}
	exited := j.State == JobFailed || j.State == JobOutOfMemory || (failure.Blamed && !failure.Evicted)
	ranScript := len(j.Placements) > 0 && !j.Interactive && j.Reason != ReasonJobLaunchFailure && j.Imported() == ""
	if !exited || !ranScript {
		return TaskFailure{}, false
	}
	return TaskFailure{
		Step: BatchStep, Node: j.BatchHost(), At: j.EndedAt, ExitCode: j.ExitCode, Signal: j.Signal,
		OutOfMemory: j.State == JobOutOfMemory,
	}, true
}

// BilledTime is Accounted for bills and budgets.
func (j *Job) BilledTime(now time.Time) time.Duration {
	if j.Failed().Waived {
		return 0
	}
	return j.Accounted(now)
}

// NodeFault is evidence against a node.
type NodeFault struct {
	Node   string
	Cause  string // as in Failure
	Reason string
	Closed bool // the node is not known to be broken. Feature level 9
}

// FaultRecord counts the attempts that a node has cost for one cause.
type FaultRecord struct {
	Cause    string // as in Failure
	Attempts uint32
	LastJob  JobID
	LastAt   time.Time
}

// MaxFaultRecords bounds Node.Faults.
const MaxFaultRecords = 8

// ReportFailures records that tasks of running jobs have failed. It ignores other attempts. Feature level 9. Result: nil.
type ReportFailures struct{ Attempts []FailingAttempt }

// FailingAttempt is one of which a step has just had its first failed task.
type FailingAttempt struct {
	Job     JobID
	Attempt uint32
	Failure *Failure // what its first node knows so far
}

func (ReportFailures) command() {}

// MaxNodeFaults bounds NodeFaults.List.
const MaxNodeFaults = 64

// NodeFaults is the result of a CheckCommand. It is shared and must not be changed.
type NodeFaults struct {
	List      []NodeFault
	Unchecked string // host list of the nodes that did not run their checks in time
}

// All returns the list, also of a nil result.
func (f *NodeFaults) All() []NodeFault {
	if f == nil {
		return nil
	}
	return f.List
}
