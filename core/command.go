package core

import "time"

// Command is a change of the replicated state: one of the structs below. Its time is
// the leader's, stamped when the command enters the log; it carries none itself.
type Command interface{ command() }

// Result is what applying a command gave: the struct named beside each command.
// A command that the state refuses gives an error with a kind instead, and changes
// nothing.
type Result any

// SubmitJobs queues jobs, all or none. A repeat with a known RequestKey queues nothing
// and gives the first answer again. Result: Submitted.
type SubmitJobs struct {
	RequestKey string // made by the client, random, at most 64 bytes
	Jobs       []Submission
	State      []StateChange // the writes of admission rules, sorted by plugin
}

// Submission is one job, or one array, with what it runs.
type Submission struct {
	Spec    JobSpec
	Payload Payload

	// Options holds the long names of the sbatch options that the submitter gave, so that admission rules can tell
	// -N1 from the default. It is nil if unknown, and is not stored.
	Options []string
}

// Submitted answers SubmitJobs.
type Submitted struct {
	Jobs      []JobID // one for each submission, in order
	Duplicate bool    // the request key was known
}

// JobRef names a job, or one element of an array by its index.
type JobRef struct {
	ID    JobID
	Index *uint32 // nil: the whole record or the whole array
}

// CancelJobs ends jobs: pending ones at once, running ones when their agent has ended
// them. Cancelling a job that is over is not an error. Result: Controlled.
type CancelJobs struct {
	JobSelection
	By string // who asked
}

// ApplyPlan starts what still fits and records why the rest waits. Result: Planned.
type ApplyPlan struct{ Plan Plan }

// Planned answers ApplyPlan.
type Planned struct {
	Started   []JobID  // the records that now run, in the plan's order
	Preempted []JobID  // those that were told to make way
	Refused   []string // one sentence for each start or preemption that is no longer possible
}

// ReportJobs tells what agents saw of jobs. Reports of an older attempt, or about jobs
// that are over, change nothing. Result: Reported.
type ReportJobs struct{ Reports []JobReport }

// JobReport is the end of one attempt of a job.
type JobReport struct {
	Job      JobID
	Attempt  uint32
	State    JobState // a terminal state; CANCELLED wins if a cancel was accepted
	Reason   Reason
	Message  string
	ExitCode int32
	Signal   int32
	Usage    Usage

	SystemTime time.Duration // the part of Usage.CPUTime spent in the kernel

	// Unstarted says that nothing of the job ran: it is queued again, and held when that has
	// happened several times, unless it was submitted with --no-requeue.
	Unstarted bool
	Drain     string // why the node that reports must take no more jobs; empty: it may

	// FaultyNode names the node whose own fault ended the attempt. The job is not held for it.
	FaultyNode string
	// UnknownUser says that the node cannot find the job's user. The leader decides whose fault that is.
	UnknownUser bool

	EndedAt time.Time     // from an agent by its clock, in a command by the leader's; zero: now
	Ran     time.Duration // from launch to end, by a monotonic clock; 0: not measured
}

// Reported answers ReportJobs.
type Reported struct {
	Ended []JobID // the jobs that these reports ended
}

// ReportUsage tells what the tasks of jobs used on nodes where their scripts do not run. Result: nil.
type ReportUsage struct{ Nodes []NodeUsage }

// NodeUsage is one attempt's on one node.
type NodeUsage struct {
	Job     JobID
	Attempt uint32
	Node    string
	Usage   Usage

	SystemTime time.Duration // the part of Usage.CPUTime spent in the kernel
}

// RegisterNode says that an agent speaks for a node. If another registration spoke for
// it before, the node's facts are replaced and its jobs stay as they are, unless the
// machine was started anew in between: then nothing of them is left, and they end as
// NODE_FAIL. Result: nil.
type RegisterNode struct {
	Name     string
	Address  string
	Labels   map[string]string
	Capacity Resources
	Agent    string
	BootID   string // empty: not known
	Version  string
	OS       string
}

// DrainNode takes a node out of service for new jobs, or puts it back. Result: nil.
type DrainNode struct {
	Name   string
	Drain  bool
	Reason string
	By     string
}

// MarkNodes says which nodes stopped or resumed answering. The jobs of a node that
// goes down end as NODE_FAIL. Result: nil.
type MarkNodes struct{ Marks []NodeMark }

// NodeMark is one node's new standing.
type NodeMark struct {
	Name    string
	Down    bool
	Reason  string
	HeardAt time.Time // the last heartbeat, at which its jobs end; zero: they end now
}

// Forget drops terminal jobs that ended before EndedBefore and were last changed at or
// below HistoryIndex, and request keys first seen before EndedBefore. Result: Forgotten.
type Forget struct {
	EndedBefore  time.Time
	HistoryIndex uint64 // what the leader's job history has on disk
}

// Forgotten answers Forget.
type Forgotten struct{ Jobs, Requests int }

// AnnounceMember says where a controller serves the API, so that any other can forward
// to it. Result: nil.
type AnnounceMember struct{ Member Member }

// Member is one controller as the replicated state knows it.
type Member struct {
	ServerID   string `json:"server_id"` // name#incarnation
	Name       string `json:"name"`
	APIAddress string `json:"api_address"`
	Version    string `json:"version"`
}

func (SubmitJobs) command()     {}
func (CancelJobs) command()     {}
func (ApplyPlan) command()      {}
func (ReportJobs) command()     {}
func (ReportUsage) command()    {}
func (RegisterNode) command()   {}
func (DrainNode) command()      {}
func (MarkNodes) command()      {}
func (Forget) command()         {}
func (AnnounceMember) command() {}
