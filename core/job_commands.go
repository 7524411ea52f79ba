package core

import "time"

// JobFilter filters jobs. A job matches if it matches every non-empty list.
type JobFilter struct {
	Users      []string
	Names      []string
	Partitions []string
	States     []JobState
	Accounts   []string
	QOS        []string
	Nodes      []string // nodes on which the job holds resources

	Reservations []string
}

// Empty reports whether every job matches.
func (f *JobFilter) Empty() bool {
	return len(f.Users)+len(f.Names)+len(f.Partitions)+len(f.States)+len(f.Accounts)+len(f.QOS)+len(f.Nodes)+len(f.Reservations) == 0
}

// JobSelection selects the jobs of a command: those in Refs that match the filter or, without Refs, all
// unfinished jobs that match. It is evaluated when the command is applied. A request about very many jobs takes several
// commands: see Controlled.Next.
type JobSelection struct {
	Refs   []JobRef
	Filter JobFilter
	Owner  *uint32 // restricts the command to the jobs of this UID; nil for an operator

	// The controller sets these, from feature level 10.
	Elements   IndexSet        // the only reference is to an array, and stands for one to each of these elements
	Candidates bool            // Refs only say where the filter matches: the command acts as one without references
	From       SelectionCursor // where an earlier command with the same selection has stopped
}

// SelectionCursor is a position in a JobSelection. The zero value is its start.
type SelectionCursor struct {
	Ref uint32 // the position in Refs
	Key uint64 // the position among the records of that reference, or of the queue

	// Step counts the commands before this position. Several can stop within one record, and each needs its own receipt.
	Step uint32

	// What the earlier records of that reference have shown.
	Active   bool  // one was unfinished before the first command
	Accepted bool  // one was not refused
	Refused  JobID // the first that was refused; 0: none
}

// Controlled is the result of a command on a JobSelection.
type Controlled struct {
	Errors  []error  // one per reference, in order: why it failed, or nil
	Changed uint32   // the number of jobs changed, counting each array element
	Notes   []string // messages from admission rules about an update

	// Next is set if the entry had no room for the rest. The proposer repeats the command with it as From.
	Next *SelectionCursor
}

// Hold is a job's hold status, which determines who may release it.
type Hold uint8

// The kinds of hold. The numbers are part of the log and of snapshots.
const (
	NotHeld        Hold = 0
	HeldByUser     Hold = 1 // its owner may release it
	HeldByOperator Hold = 2 // only an operator may release it
)

// Reason returns the pending reason of a job with this hold.
func (h Hold) Reason() Reason {
	switch h {
	case HeldByUser:
		return ReasonJobHeldUser
	case HeldByOperator:
		return ReasonJobHeldAdmin
	}
	return ReasonNone
}

// HoldJobs keeps pending jobs from starting. It never weakens an existing hold. Result: Controlled.
type HoldJobs struct {
	JobSelection
	Hold Hold // not NotHeld
	By   string
}

// ReleaseJobs releases held jobs, and ignores other jobs. A job's owner cannot release an operator's hold.
// Result: Controlled.
type ReleaseJobs struct {
	JobSelection
	By string
}

// RequeueJobs terminates running jobs and queues them again under the same IDs, once their processes have
// exited. Result: Controlled.
type RequeueJobs struct {
	JobSelection
	Hold Hold // a hold to place on them, or NotHeld
	By   string

	Finished bool // also requeues the finished jobs that Refs names; feature level 4
}

// SuspendJobs pauses the processes of running jobs and frees their CPUs for other jobs. It requires the
// operator role. Result: Controlled.
type SuspendJobs struct {
	JobSelection
	By string
}

// ResumeJobs resumes suspended jobs as soon as their CPUs are free. Result: Controlled.
type ResumeJobs struct {
	JobSelection
	By string
}

// UpdateJobs changes the requests of jobs. Result: Controlled.
type UpdateJobs struct {
	JobSelection

	State []StateChange // the writes of admission rules, sorted by plugin

	Changes JobChanges
	By      string
	Size    *JobSize // as admission rules amended it; nil: unchanged. Feature level 4.
	Running bool     // a new time limit also applies to jobs that have started. Feature level 4.

	KeepsLaunchName bool // a new name does not change JobSpec.LaunchName. Feature level 9.
}

// JobChanges holds new values; nil leaves a field unchanged. A job that has started accepts only a name, a
// comment, and a time limit with its deadline.
type JobChanges struct {
	Name      *string
	Comment   *string
	Partition *string
	TimeLimit *time.Duration // whole seconds; Unlimited when 0
	Nice      *uint32        // also recomputes the priority
	Priority  *uint32        // from 1; only an operator raises it
	MaxAtOnce *uint32        // %limit of an array; 0: all
	Account   *string
	QOS       *string

	// Fields of the job's Terms. A zero time clears the field.
	Constraint   *string
	NodeList     *string
	Exclude      *string
	Begin        *time.Time
	End          *time.Time
	Dependencies *Dependencies
	Reservation  *string

	// These require feature level 5.
	Size           SizeChanges
	Requeue        *bool
	Output         *string
	Error          *string
	MailTo         *string
	AdminComment   *string // requires the operator role; alone, also for a finished job
	MinTimeSeconds *uint32
	EvenShares     bool // sets Terms.EvenShares

	Groups *string // set by the controller; requires feature level 6
}

// SizeChanges holds new amounts for a pending job; nil leaves one unchanged.
type SizeChanges struct {
	Nodes        *uint32 // the least; also the most, unless that is given
	MaxNodes     *uint32
	Tasks        *uint32
	CPUs         *uint32 // in all: sets the number of tasks, or with that the CPUs per task
	CPUsPerTask  *uint32
	TasksPerNode *uint32
	CPUsPerNode  *uint32
	MemoryMiB    *uint64 // per node; either replaces the other memory requests
	MemPerCPU    *uint64
	Gres         *Gres
	GresPerJob   *Gres
	GresPerTask  *Gres
	Licenses     *Gres
}

// Dependencies is the complete list of a job's dependencies.
type Dependencies struct {
	List  []Dependency
	AnyOf bool
}

// Empty reports whether nothing would change.
func (c *JobChanges) Empty() bool { return *c == JobChanges{} }

func (HoldJobs) command()    {}
func (ReleaseJobs) command() {}
func (RequeueJobs) command() {}
func (SuspendJobs) command() {}
func (ResumeJobs) command()  {}
func (UpdateJobs) command()  {}
