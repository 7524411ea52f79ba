package core

import "time"

// MaxFirstJobID bounds ClusterSpec.FirstJobID, so that job IDs fit the 32 bits that Slurm's clients have for them.
const MaxFirstJobID = 2_000_000_000

// IDRange is the job IDs from First to Last.
type IDRange struct{ First, Last JobID }

// Contains reports whether id is in the range.
func (r IDRange) Contains(id JobID) bool { return r.First <= id && id <= r.Last }

// ExternalJob is a job of another batch system, under an ID that ClusterSpec.FirstJobID has skipped. Jobs can depend on it.
// Its sets hold array indices; a job that is no array has index 0.
type ExternalJob struct {
	ID    JobID
	UID   uint32
	Name  string
	Array bool

	// The elements that the other system has.
	Pending, Running, Completed, Failed IndexSet
	StartedAt                           time.Time // of the last of them to start

	// The elements that this cluster has adopted. It remembers them for ever.
	Moved       IndexSet
	SubmittedAt time.Time // set with Moved

	Usage []ExternalUsage // one for each element in Running; stored from feature level 7

	// These are stored from feature level 8.
	Request   ExternalRequest
	Cancelled IndexSet // the unfinished elements that a user has cancelled in this cluster; no report changes it
}

// ExternalRequest is what listings show of a job of the other system.
type ExternalRequest struct {
	User, Partition, Account, QOS string
	SubmittedAt                   time.Time
	Nodes                         uint32
	TimeLimit                     time.Duration
}

// ImportLease bounds how long the last report of the other system's jobs holds. Once it has expired and is zero, they
// are no longer listed, and count against no license or limit. It is set from feature level 8.
type ImportLease struct {
	Until   time.Time
	Cancels bool // an import passes cancellations on
}

// ExternalPolicy is the Placer.Policy of a record that stands for a job of the other system in a listing.
const ExternalPolicy = "(slurm)"

// ReasonInSlurm is the reason of such a record while its job is pending.
const ReasonInSlurm Reason = "InSlurm"

// External reports whether a record stands for a job of the other system.
func (j *Job) External() bool { return j.PlacedBy().Policy == ExternalPolicy }

// ExternalUsage is what a running job of the other system holds. It counts against this cluster's licenses and limits.
type ExternalUsage struct {
	Partition, Account, QOS, User string

	Nodes             string // a host list
	CPUs              uint32 // like the next three, on all nodes together
	MemoryMiB         uint64
	Gres, Licenses    Gres
	StartedAt, EndsAt time.Time // EndsAt is zero without a time limit

	// These are stored from feature level 8.
	ID    JobID // of the element
	Index uint32
}

// Unfinished reports whether the other system has pending or running elements.
func (x *ExternalJob) Unfinished() bool { return !x.Pending.Empty() || !x.Running.Empty() }

// Empty reports whether the other system has no element.
func (x *ExternalJob) Empty() bool { return !x.Unfinished() && x.Completed.Empty() && x.Failed.Empty() }

// Adoption queues a pending job of another batch system under its own ID.
type Adoption struct {
	Job   ExternalJob  // as it is afterwards
	Parts []Submission // the job, or its components. An array has all its indices; those in Job.Moved are queued

	Held    Hold
	Holds   []ElementHold // the elements that differ from Held
	AgeFrom time.Time     // zero: from now
}

// ElementHold is the hold of one array element.
type ElementHold struct {
	Index uint32
	Held  Hold
}

// MoveJobs exchanges jobs with another batch system. It can be repeated, and requires feature level 6. Result: Controlled,
// with one error for each adoption and then for each return.
type MoveJobs struct {
	Report []ExternalJob // replace what is known, except for Moved; a job without any element is forgotten
	Adopt  []Adoption

	// Return removes all elements of these jobs that have never started, without a record in the history. Each job is
	// given as it is afterwards, and is refused if its Moved does not match.
	Return []ExternalJob

	// These require feature level 8.
	Lease   time.Duration // renews the ImportLease; 0: it stays
	Cancels bool          // see ImportLease
	Expire  bool          // ends the lease if its time is over
}

func (MoveJobs) command() {}
