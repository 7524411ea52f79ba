package core

import "time"

// Command is a change of the replicated state: one of this package's command structs. It has no timestamp of
// its own; the leader stamps the log entry.
type Command interface{ command() }

// Result is the result of applying a command, of the type that the command's comment names. A refused command
// changes nothing and returns an error with a Kind instead.
type Result any

// SubmitJobs queues jobs, all or none. A repeat with a known RequestKey queues nothing and returns the
// original result. Result: Submitted.
type SubmitJobs struct {
	RequestKey string // idempotency key: random, chosen by the client, at most 64 bytes
	Jobs       []Submission
	State      []StateChange // the writes of admission rules, sorted by plugin

	// From feature level 10, a large request is several commands with one key. None of its jobs starts before the last.
	Before uint32 // how many jobs the earlier commands had
	More   bool   // another command follows
}

// WithdrawSubmission cancels the jobs of a request whose last SubmitJobs has not come, and frees its key. It leaves any
// other request alone, and requires feature level 10. Result: nil.
type WithdrawSubmission struct {
	RequestKey string
}

func (WithdrawSubmission) command() {}

// Submission is one job or array, with its payload.
type Submission struct {
	Spec    JobSpec
	Payload Payload

	// Options holds the long names of the sbatch options that the submitter gave, so that admission rules can tell
	// -N1 from the default, and after them each as NAME=value. It is nil if unknown, and is not stored.
	Options []string
}

// Submitted is the result of SubmitJobs.
type Submitted struct {
	Jobs      []JobID // one for each submission, in order
	Duplicate bool    // the idempotency key had been used before
}

// JobRef names a job, one element of an array by its index, or one component of a heterogeneous job by its offset.
type JobRef struct {
	ID    JobID
	Index *uint32 // nil: the whole record or the whole array

	// Offset, if nil, makes the ID of a leader name all components. It requires feature level 6.
	Offset *uint32 `json:",omitempty"`
}

// CancelJobs cancels jobs: pending ones at once, and running ones once their agent has terminated them.
// Cancelling a finished job is not an error. Result: Controlled.
type CancelJobs struct {
	JobSelection
	By string // the requesting user
}

// ApplyPlan starts the jobs of a plan that still fit, and records the pending reasons of the rest. Result:
// Planned.
type ApplyPlan struct{ Plan Plan }

// Planned is the result of ApplyPlan.
type Planned struct {
	Started   []JobID  // the records that now run, in the plan's order
	Preempted []JobID  // the jobs that are being preempted
	Refused   []string // one sentence for each start or preemption that is no longer possible
}

// ReportJobs records agents' reports of job exits. Reports about an older attempt or a finished job are
// ignored, except that from feature level 6 a script's own result replaces a presumed NODE_FAIL. Result: Reported.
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
	GPU        GPUUsage
	Counters   Counters

	// Unstarted means that no part of the job ran. The job is requeued, and held after several such attempts,
	// unless it was submitted with --no-requeue.
	Unstarted bool
	Drain     string // the reason to drain the reporting node; empty: do not drain it

	// FaultyNode names the node whose own fault ended the attempt. The job is not held for it.
	FaultyNode string
	// UnknownUser means that the node cannot resolve the job's user. The leader decides whether the node or
	// the job is at fault.
	UnknownUser bool

	EndedAt time.Time     // by the agent's clock in its report, by the leader's in a command; zero: now
	Ran     time.Duration // from launch to end, by a monotonic clock; 0: not measured

	// Suspended is the part of Ran in which the attempt was suspended. Only a late result after a rebuild has it, because
	// the backup lacks the later suspensions. Feature level 9.
	Suspended time.Duration

	// Final means that the result is from before a rebuild, and that no node's fault since the save changes it. Only the
	// leader sets it. Feature level 9.
	Final bool

	// Interrupted means that a step has lost its tasks on another node, which has not completed a step since, or that
	// the job's grace time has begun. Only an agent sets it; the leader decides what it means, and keeps it out of the log.
	Interrupted bool

	// Completing means that the job's processes have exited, and that a final report follows its epilogs. Feature level 5.
	Completing bool

	// Failure is nil if there is none. Feature level 8. Of the fields of NODE_FAIL it has only Node and Cause, from level 9,
	// if the failed node is another than the reporting one.
	Failure *Failure

	Survivors bool // Drain is for processes that survived SIGKILL, and ends with them. Feature level 9
}

// KilledAsByShutdown reports whether the job failed by one of the signals that a shutdown sends, or with a shell's
// exit code for it.
func (r JobReport) KilledAsByShutdown() bool {
	const hangup, kill, terminate, shellOffset = 1, 9, 15, 128
	signal := r.Signal
	if signal == 0 {
		signal = r.ExitCode - shellOffset
	}
	return r.State == JobFailed && (signal == hangup || signal == kill || signal == terminate)
}

// Reported is the result of ReportJobs.
type Reported struct {
	Ended []JobID // the jobs that these reports ended
}

// ReportUsage records the resource usage of jobs on nodes other than their first. Result: nil.
type ReportUsage struct {
	Nodes []NodeUsage

	// Cleared releases nodes on which nothing is left of a COMPLETING job. Their usage is ignored. Feature level 7.
	Cleared []NodeUsage
}

// NodeUsage is the usage of one attempt on one node.
type NodeUsage struct {
	Job     JobID
	Attempt uint32
	Node    string
	Usage   Usage

	SystemTime time.Duration // the part of Usage.CPUTime spent in the kernel
	GPU        GPUUsage
	Counters   Counters
}

// RegisterNode registers an agent for a node. If it replaces an earlier registration, the node's attributes
// are replaced and its jobs are kept, unless the machine has rebooted: then those that are not in Spooled end
// as NODE_FAIL. Result: nil.
type RegisterNode struct {
	Name     string
	Address  string
	Labels   map[string]string
	Capacity Resources
	Agent    string
	BootID   string // empty: not known
	Version  string
	OS       string

	IMEXChannels uint32 // see Node.IMEXChannels

	// Spooled lists the attempts that the agent found in its spool after a reboot, and whose results it will
	// report. The leader sets it. Feature level 6.
	Spooled []JobAttempt
}

// JobAttempt names one start of a job.
type JobAttempt struct {
	Job     JobID
	Attempt uint32
}

// DrainNode drains a node, so that no new jobs start on it, or resumes it. Result: nil.
type DrainNode struct {
	Name   string
	Drain  bool
	Reason string
	By     string
	Down   bool // with Drain: its jobs fail as after a node failure. Feature level 5

	// Since, with Drain, is when another system drained the node. An unknown node is then drained once it registers.
	// Feature level 6.
	Since time.Time

	// Self means that root on the node asks. It then changes no drain of another; see Rights.NodesEndDrains. Feature level 8.
	Self bool

	// With Drain, these set Node.Future and Node.ResumeAt. Without ResumeAfter that time stays, and a negative one clears
	// it. Feature level 8.
	Future      bool
	ResumeAfter time.Duration

	// Survivors, with Drain, sets Node.Survivors unless the node is drained already. Without Drain, it ends only such a
	// drain. Feature level 9.
	Survivors bool
}

// MarkNodes marks nodes as down or up, following their heartbeats. The jobs of a node that goes down end as
// NODE_FAIL. Result: nil.
type MarkNodes struct{ Marks []NodeMark }

// NodeMark is one node's new status.
type NodeMark struct {
	Name    string
	Down    bool
	Reason  string
	HeardAt time.Time // the last heartbeat, at which its jobs end; zero: they end now

	// Resume, in place of the other fields, ends the node's drain if Node.ResumeAt has come. Feature level 8.
	Resume bool
}

// Forget purges finished jobs that ended before EndedBefore and were last changed at or below HistoryIndex,
// and idempotency keys first seen before EndedBefore, from feature level 6 only after IdempotencyKeyLife. Result: Forgotten.
type Forget struct {
	EndedBefore  time.Time
	HistoryIndex uint64 // the log index up to which the leader's job history is on disk

	From ForgetCursor // where an earlier command has stopped; feature level 10
}

// ForgetCursor is a position among the finished jobs. The zero value is the start.
type ForgetCursor struct {
	EndedAt time.Time
	Job     JobID
}

// Forgotten is the result of Forget.
type Forgotten struct {
	Jobs, Requests int

	// Next is set if the entry had no room for the rest. The proposer repeats the command with it as From.
	Next *ForgetCursor
}

// ContinueBacklog has its entry do some of the work for which earlier entries had no room. It requires feature level
// 10. Result: nil.
type ContinueBacklog struct{}

func (ContinueBacklog) command() {}

// AnnounceMember records a controller's API address, so that the others can forward requests to it. Result:
// nil.
type AnnounceMember struct{ Member Member }

// Member is a controller's entry in the replicated state.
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
