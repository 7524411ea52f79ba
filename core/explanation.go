package core

import "time"

// Explanation is the scheduler's current account of why a job is pending.
type Explanation struct {
	Job     *Job
	Reason  Reason // current; the job's record may lag by half a second
	Message string
	Coded   Message // Message as a code; zero from an older controller

	Nodes uint32    // node count
	Need  Resources // per node

	// The number of nodes, how many each rule eliminates, in evaluation order, and how many have enough free
	// resources now. A node counts toward the first rule that it fails.
	Total uint32
	Rules []RuleCount
	Free  uint32

	Ahead    uint32        // pending jobs ahead of it in its partition
	Expected ExpectedStart // the forecast for this job, if any

	Priority uint32
	Site     int64   // the share of the site's rule or policy in Priority
	Score    float64 // from the site's rule

	UnknownOrder string // the name of its policy, if that does not report its order; Ahead is then 0

	Diagnosis *Diagnosis // on request, of a job that has started; only Job is set beside it unless the job is pending again
}

// RuleCount is the number of nodes that one rule eliminates for a job, with the first of them.
type RuleCount struct {
	Rule     string // such as "are not in partition gpu"
	Nodes    uint32
	Examples []string
}

// ExpectedStart is when and where a policy expects a pending job to start, if every job runs
// to its time limit.
type ExpectedStart struct {
	Job   JobID
	At    time.Time // zero: not known
	Nodes []string

	Partition string  // the one chosen, if the job names several; empty: its own
	Shares    []Share // on each node; nil: even. Only the scheduler has them
}
