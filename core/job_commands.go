package core

import "time"

// JobFilter narrows jobs. A job passes if it is in every list that is not empty.
type JobFilter struct {
	Users      []string
	Names      []string
	Partitions []string
	States     []JobState
	Accounts   []string
	QOS        []string
	Nodes      []string // that they hold resources on

	Reservations []string
}

// Empty reports whether every job passes.
func (f *JobFilter) Empty() bool {
	return len(f.Users)+len(f.Names)+len(f.Partitions)+len(f.States)+len(f.Accounts)+len(f.QOS)+len(f.Nodes)+len(f.Reservations) == 0
}

// JobSelection says which jobs a command is about: those of Refs that pass the filter, or
// without Refs all that are not over and pass it. It is evaluated where the command is
// applied, so that nothing slips through between looking and acting.
type JobSelection struct {
	Refs   []JobRef
	Filter JobFilter
	Owner  *uint32 // who may touch only the jobs of this UID; nil: an operator
}

// Controlled answers a command about a selection of jobs.
type Controlled struct {
	Errors  []error  // for each reference, in order: why nothing was done, or nil
	Changed uint32   // jobs that are not as before; each element of an array counts
	Notes   []string // of admission rules, about an update
}

// Hold says whether a job is kept from starting, and who may change that.
type Hold uint8

// The kinds of hold. The numbers are part of the log and of snapshots.
const (
	NotHeld        Hold = 0
	HeldByUser     Hold = 1 // its owner may release it
	HeldByOperator Hold = 2 // only an operator may
)

// Reason returns why a pending job with this hold waits.
func (h Hold) Reason() Reason {
	switch h {
	case HeldByUser:
		return ReasonJobHeldUser
	case HeldByOperator:
		return ReasonJobHeldAdmin
	}
	return ReasonNone
}

// HoldJobs keeps pending jobs from starting. A stronger hold stays. Result: Controlled.
type HoldJobs struct {
	JobSelection
	Hold Hold // not NotHeld
	By   string
}

// ReleaseJobs undoes holds. The owner of a job cannot undo an operator's; a job that is
// not held stays as it is. Result: Controlled.
type ReleaseJobs struct {
	JobSelection
	By string
}

// RequeueJobs ends running jobs and queues them again, with their ID, once their
// processes are gone. Result: Controlled.
type RequeueJobs struct {
	JobSelection
	Hold Hold // given to them at the same time, or NotHeld
	By   string

	Finished bool // also requeues the finished jobs that Refs names; feature level 4
}

// SuspendJobs stops the processes of running jobs, whose CPUs others get meanwhile. Only
// operators may. Result: Controlled.
type SuspendJobs struct {
	JobSelection
	By string
}

// ResumeJobs lets suspended jobs run on, as soon as their CPUs are free. Result: Controlled.
type ResumeJobs struct {
	JobSelection
	By string
}

// UpdateJobs changes what jobs ask for. Result: Controlled.
type UpdateJobs struct {
	JobSelection

	State []StateChange // the writes of admission rules, sorted by plugin

	Changes JobChanges
	By      string
	Size    *JobSize // as admission rules amended it; nil: unchanged. Feature level 4.
	Running bool     // a new time limit also applies to jobs that have started. Feature level 4.
}

// JobChanges are the new values of what is not nil. Jobs that have started take only a name, a comment, and a time
// limit with its deadline.
type JobChanges struct {
	Name      *string
	Comment   *string
	Partition *string
	TimeLimit *time.Duration // whole seconds; Unlimited when 0
	Nice      *uint32        // also sets the priority anew
	Priority  *uint32        // from 1; only an operator raises it
	MaxAtOnce *uint32        // %limit of an array; 0: all
	Account   *string
	QOS       *string

	// Of the job's terms. A zero time is none.
	Constraint   *string
	NodeList     *string
	Exclude      *string
	Begin        *time.Time
	End          *time.Time
	Dependencies *Dependencies
	Reservation  *string
}

// Dependencies are a job's, as a whole.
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
