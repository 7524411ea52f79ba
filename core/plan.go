package core

import "time"

// Plan holds the decisions of one scheduling cycle. Apply validates every part again, against the newest
// state.
type Plan struct {
	Policy string // the policy that made it, such as "backfill@1.0.0"
	Cycle  uint64
	Starts []Start
	Waits  []Wait

	Preempts []Preempt // after the starts

	// Promises holds the changes to backfill reservations.
	Promises []Promise

	// Expired lists the pending records that can no longer finish by their deadline.
	Expired []JobID

	// Accruals lists the pending records that stop or start gaining age priority. It requires feature level 6.
	Accruals []Accrual

	// State holds the policy's writes to its state.
	State []StateChange
}

// Start allocates nodes to a pending record. A plan may start an array's record several times; each start
// takes the lowest unstarted index. The components of a heterogeneous job are next to each other and in order.
type Start struct {
	Job    JobID
	Nodes  []string // rank order
	Shares []Share  // on each node; nil: even. Feature level 5

	// GPUs has the GPU for the job's shards on each node, or is nil. It requires feature level 6.
	GPUs []SharedGPU

	// MemoryShares has Placement.MemoryShareMiB for each node, or is nil. The job gets at most what is free. Feature level 10.
	MemoryShares []uint64

	Partition string        // the one chosen, if the job names several; empty: its own
	TimeLimit time.Duration // a reduced limit in whole seconds, if the job accepts one; 0: its own

	// Blocked is the host list of all nodes in the blocks that the job has to itself, with its own. No other job runs
	// there until it ends. It requires feature level 8.
	Blocked string
}

// Preempt preempts running jobs for a pending one. That job starts at once if all victims are suspended, and
// otherwise through a later plan, once their processes have exited. A heterogeneous job has one for each component, in
// order, of which some may have no victims.
type Preempt struct {
	Start
	Victims []JobID
}

// Wait records why a record stays pending. Plans contain only changed reasons.
type Wait struct {
	Job     JobID
	Reason  Reason
	Message string
	Coded   Message // Message as a code, from feature level 6
}

// Promise is a backfill reservation: the latest start time and the nodes of a pending job. It is replicated
// so that a new leader honours it.
type Promise struct {
	Job       JobID
	At        time.Time
	Nodes     string // host list; empty: removes the reservation
	Partition string // the one chosen, if the job names several; empty: its own

	Shares PackedShares // in the order of the host list. Feature level 5
}

// Empty reports whether applying the plan would change nothing.
func (p *Plan) Empty() bool {
	return len(p.Starts) == 0 && len(p.Preempts) == 0 && len(p.Waits) == 0 && len(p.Promises) == 0 && len(p.Expired) == 0 &&
		len(p.Accruals) == 0 && len(p.State) == 0
}

// Accrual stops the age priority of a pending record, or starts it from zero.
type Accrual struct {
	Job   JobID
	Stops bool
}
