package eligible

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Request is a job's request as a policy sees it. For whole nodes, Need has all CPUs of the smallest node in the set.
type Request struct {
	match.Shape
	Spec        *core.JobSpec  // the chosen variant; may belong to another job of the cohort
	Takes       []cluster.Take // of limits, by each start
	Missing     []cluster.Take // licenses beyond those in Takes, for which it must preempt
	Allowed     uint32         // how many starts its limits allow; 0: it is not eligible
	Tier        uint32
	TimeLimit   uint32 // seconds, or abi.NoLimit
	Association uint32
	Whole       bool // it needs idle nodes

	// SkippedMemory is the MiB that Need omits, because a policy would misjudge them on the nodes of a suspension.
	SkippedMemory uint64

	// Narrowed is the limit that keeps the job off nodes with room. It is the job's reason if the other nodes have none.
	Narrowed *cluster.Verdict

	awaits    *partClaim     // only if Allowed is 0: reserved parts of nodes are full
	spareCPUs uint32         // the part of Need that only keeps other users away
	position  uint32         // among the job's variants
	option    uint32         // among those that may start
	kind      uint32         // in Groups; 0 until it has been the first of its cohort
	reached   *cluster.Limit // the limit that makes Allowed 0

	atNodeLimit bool // any choice from its set is within the limits on nodes, of which Takes has only the new ones
}

// Allocation returns the resources that the job is allocated on each node.
func (r *Request) Allocation() core.Resources {
	need := r.Need
	need.CPUs -= r.spareCPUs
	return need
}

// least returns the smallest amounts that the job may take on a node.
func (r *Request) least() core.Resources {
	if r.Split != nil {
		return r.Split.Least
	}
	return r.Need
}

// Candidate is an eligible job. It repeats some of the job's fields, because job records are far apart in memory.
type Candidate struct {
	// Request is shared with other jobs, and with the queue's cache: never assign to its fields. Restrict, or replace it.
	*Request

	Job       *core.Job
	ID        core.JobID
	Submitted int64 // Unix milliseconds
	Priority  uint32
	Count     uint32    // how many times it may start, at most Allowed
	Record    uint32    // as in Entry
	Override  int8      // see cluster.Override
	Ranks     *[]uint32 // of each node, by a gate or for a rerun; the lowest is used first. nil: none

	// EndsBy is the time of a rule's claim, in Unix milliseconds, past which a --time-min is not extended. 0: none.
	EndsBy int64

	// Alternative numbers the candidates of a job that has several, from 1. It is 0 for the only one.
	Alternative uint32

	// Forgoes is the job's backfill reservation, if this cycle offers it other nodes.
	Forgoes *core.ExpectedStart
}

// Restrict gives the job another set of nodes.
func (c *Candidate) Restrict(set uint32) {
	if set != c.Set {
		request := *c.Request
		request.Set = set
		c.Request = &request
	}
}

// OtherPartition returns the chosen partition, or "" if it is the job's own.
func (c *Candidate) OtherPartition() string {
	if c.Spec.Partition == c.Job.Spec.Partition {
		return ""
	}
	return c.Spec.Partition
}

// MiB fits an amount of memory into a column; 4 PiB is more than any node has.
func MiB(amount uint64) uint32 { return uint32(min(amount, math.MaxUint32)) }

// Seconds fits a time limit into a column.
func Seconds(limit time.Duration) uint32 {
	if limit == core.Unlimited {
		return abi.NoLimit
	}
	return uint32(min(limit/time.Second, math.MaxUint32-1))
}
