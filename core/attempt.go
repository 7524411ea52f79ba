package core

// AttemptsBetweenRestores is the least step by which each restore or recovery raises attempt numbers. A saved job may
// have been started since, and an agent accepts no attempt number twice.
const AttemptsBetweenRestores = 1000

// RestartCount returns how often a job with this attempt number was started before. It is right for the first 1000
// starts; see Job.Restarts. Below feature level 9, a restore starts the count again.
func RestartCount(attempt uint32) uint32 { return (max(attempt, 1) - 1) % AttemptsBetweenRestores }

// Restarts returns how often a job was started before its present attempt.
func (j *Job) Restarts() uint32 { return max(j.PlacedBy().Restarts, RestartCount(j.Attempt)) }

// StartNumber returns which start of a job the present attempt is, or its next if it is pending. The first is 1.
func (j *Job) StartNumber() uint32 {
	if j.Attempt > 0 && j.State == JobPending {
		return j.Restarts() + 2
	}
	return j.Restarts() + 1
}

// PresumedEnd reports whether the end of an attempt was not reported by its node, but inferred from the node's silence or
// decided by a restore. Such a record never replaces one with another result.
func (j *Job) PresumedEnd() bool {
	return j.State == JobNodeFail || j.CodedMessage().Code() == "ended_by_restore"
}

// EndedByRebuild reports whether the attempt began after the backup from which its cluster was rebuilt, and has no result.
func (j *Job) EndedByRebuild() bool {
	return j.State == JobNodeFail && j.Coded.Code() == "ended_by_rebuild"
}
