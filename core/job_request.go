package core

// A queued job holds its request as its partition has completed it. This file recovers the request itself, so that
// another partition can complete it differently.

// Omitted is the set of options that a submission left to its partition. The bits are part of the log.
type Omitted uint32

// The options that a partition can supply.
const (
	OmittedMemory Omitted = 1 << iota
	OmittedCPUs
	OmittedExclusive
	OmittedRequeue
	OmittedNodes // the node count follows from the tasks
	OmittedTime  // only where the default may still change, as with a partition list; from feature level 6

	OmittedExclusiveUser // and its partition has added it; from feature level 6
)

// OmittedReservation marks a running job that a magnetic reservation has taken. It is set from feature level 6.
const OmittedReservation Omitted = 1 << 16

// OmittedWallLimits marks a job whose time limit an operator has set, so that no maximum of wall time
// applies to it. It is set from feature level 6.
const OmittedWallLimits Omitted = 1 << 17

// OmittedReservationAccess marks a job of root's, which may use any reservation that it names. Feature level 7.
const OmittedReservationAccess Omitted = 1 << 18

// OmittedMemoryLimit marks a job that was queued while --mem=0 reserved no memory. It keeps that meaning. Feature level 10.
const OmittedMemoryLimit Omitted = 1 << 19

// OmittedMemoryShare marks the scheduler's copy of a job, whose MemPerCPU stands for its memory share. It is never stored.
const OmittedMemoryShare Omitted = 1 << 20

// Unscaled holds the amounts that a job had before a maximum of memory per CPU gave it more CPUs.
type Unscaled struct {
	CPUsPerTask, CPUsPerNode, CPUsPerGPU uint32
	MemPerCPU                            uint64
}

// Omits reports whether the submission left an option to its partition.
func (s *JobSpec) Omits(option Omitted) bool { return s.From().Omitted&option != 0 }

// SetOmitted makes the job's present values its request, except for these options.
func (s *JobSpec) SetOmitted(options Omitted) {
	if origin := s.From(); origin.Omitted != options {
		if origin.Omitted, s.Origin = options, nil; origin != (Origin{}) {
			s.Origin = new(origin)
		}
	}
	if s.On().Unscaled != nil {
		s.Terms = new(*s.Terms)
		s.Terms.Unscaled = nil
	}
}

// RestoreRequest removes the defaults and the CPUs that a partition has added.
func (s *JobSpec) RestoreRequest() {
	size := s.Size()
	if u := s.On().Unscaled; u != nil {
		size.CPUsPerTask, size.CPUsPerNode, size.CPUsPerGPU, size.MemPerCPU = u.CPUsPerTask, u.CPUsPerNode, u.CPUsPerGPU, u.MemPerCPU
		s.SetOmitted(s.From().Omitted)
	}
	if s.Omits(OmittedMemory) {
		size.MemoryMiB, size.MemPerCPU, size.MemPerGPU = 0, 0, 0
	}
	if s.Omits(OmittedCPUs) {
		size.CPUsPerGPU = 0
	}
	if s.Omits(OmittedRequeue) {
		s.Requeue, s.NoRequeue = false, false
	}
	if s.Omits(OmittedExclusiveUser) {
		s.SetOmitted(s.From().Omitted &^ OmittedExclusiveUser)
		s.Terms = new(*s.On())
		s.Terms.ExclusiveUser = false
	}
	size.Exclusive = size.Exclusive && !s.Omits(OmittedExclusive)
	s.Resize(size)
}
