package core

import "time"

// Plan is what one scheduling cycle wants done. Every part of it is checked again
// inside Apply, against the newest state.
type Plan struct {
	Policy string // who made it, such as "backfill@1.0.0"
	Cycle  uint64
	Starts []Start
	Waits  []Wait

	Preempts []Preempt // after the starts

	// Promises are what has changed of when and where jobs that wait are to start.
	Promises []Promise

	// Expired are pending records that can no longer be over by their deadline.
	Expired []JobID

	// State holds the policy's writes to its state.
	State []StateChange
}

// Start gives a pending record its nodes. An array's record may be started several
// times in one plan: each takes the lowest index that has not started.
type Start struct {
	Job   JobID
	Nodes []string // rank order

	Partition string        // of several that the job may run in; empty: its own
	TimeLimit time.Duration // whole seconds, for one that a shorter limit will do; 0: its own
}

// Preempt has running jobs make way for one that then starts: at once if all of them are
// suspended, else by a later plan, when their processes are gone.
type Preempt struct {
	Start
	Victims []JobID
}

// Wait records why a pending record was passed over. Only changes are sent.
type Wait struct {
	Job     JobID
	Reason  Reason
	Message string
}

// Promise is when and where a job that waits is to start at the latest, so that a new leader
// keeps to what the one before has told.
type Promise struct {
	Job       JobID
	At        time.Time
	Nodes     string // host list; empty: there is none any more
	Partition string // of several that the job may run in; empty: its own
}

// Empty reports whether applying the plan would change nothing.
func (p *Plan) Empty() bool {
	return len(p.Starts) == 0 && len(p.Preempts) == 0 && len(p.Waits) == 0 && len(p.Promises) == 0 && len(p.Expired) == 0 &&
		len(p.State) == 0
}
