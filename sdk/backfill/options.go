package backfill

import (
	"iter"

	"github.com/rowelhq/rowel/sdk/cycle"
)

// Options is what a policy replaces. The zero value replaces nothing: the queue's order,
// every node of a job's set, best fit, EASY backfill.
//
// The functions must answer equal questions equally within a cycle. They are asked about the
// cycle as it stands, also when a place is sought for later.
type Options struct {
	// Defer keeps a job pending in this cycle by returning the reason, which users see; "" lets it be scheduled.
	// A deferred job gets no reservation and blocks no other job.
	Defer func(c *cycle.Cycle, job uint32) (reason string)

	// Priority says which job is considered first: the one with the most, and of equal ones
	// the one with the lowest ID. nil: Queue's order.
	Priority func(c *cycle.Cycle, job uint32) int64

	// Order is for an order that depends on which jobs start, such as a fair share. It gets the jobs of one tier by
	// Priority. Each yield tries one start: Cycle.Left drops if the job started or preempted, and an array may then be
	// yielded again. Jobs that are left over are scheduled afterwards.
	Order func(c *cycle.Cycle, queue []uint32) iter.Seq[uint32]

	// BackfillPriority orders the jobs behind the reservation, highest first within each tier. Only ModeEASY
	// without an Order uses it.
	BackfillPriority func(c *cycle.Cycle, job uint32) int64

	// Express reports whether a job of the highest tier starts ahead of the queue if it fits now; otherwise it keeps
	// its place. Only ModeEASY without an Order uses it, and only while no job can preempt another.
	Express func(c *cycle.Cycle, job uint32) bool

	// Estimate returns a job's expected run time in seconds. ModeEASY uses it instead of the time limit to decide
	// whether the job ends before the reservation starts. A job that runs longer delays the reservation.
	Estimate func(c *cycle.Cycle, job uint32) uint32

	// Filter reports whether the job may run on the node. It is asked about nodes of the
	// job's set that have room for it. nil: on all of them.
	Filter func(c *cycle.Cycle, job, node uint32) bool

	// Score says which nodes are used first: those with the most, and of equal ones the one of
	// lowest weight, then of lowest row. It replaces Placement, and is asked about every node
	// that could be used, which makes a cycle slower.
	Score func(c *cycle.Cycle, job, node uint32) int64

	// NodeScore is a much faster Score for a ranking that is the same for all jobs. It is called again for a node only
	// when that node's free resources change. Score takes precedence.
	NodeScore func(c *cycle.Cycle, node uint32) int64

	// Select chooses the node set of a multi-node job: to start it, to reserve nodes for it and to preempt for it.
	// nil: Candidates.Best of all candidates.
	Select func(c *cycle.Cycle, job uint32, from *Candidates) Selection

	// Victims says which running jobs make way for one that waits, and on which nodes it then starts. It is
	// asked about jobs for which any may; without nodes the job waits. nil: the function Victims.
	Victims func(c *cycle.Cycle, job uint32) (nodes, victims []uint32)

	// PeerVictims is Victims for jobs of the same partition; it requires abi.InputPeers. It is called for a job that
	// can neither start nor preempt by tier or QOS. nil: peers are never preempted.
	PeerVictims func(c *cycle.Cycle, job uint32, search VictimSearch) (nodes, victims []uint32)

	Placement Placement
	Mode      Mode

	// Reservations is to how many waiting jobs Conservative promises a place; 0 means
	// DefaultReservations.
	Reservations int
}

// Placement says which of the nodes that have room are used first.
type Placement uint8

// The placements. Of equal nodes the one of lowest weight is used, then of lowest row.
const (
	BestFit    Placement = iota // that has the fewest CPUs free, then the least memory
	WorstFit                    // that has the most CPUs free, then the most memory
	LeastWaste                  // on which the smallest share of CPUs and memory, added, stays free
)

// Mode says who may overtake a job that waits.
type Mode uint8

// The modes.
const (
	ModeEASY         Mode = iota // who does not delay the first job that waits
	ModeConservative             // who delays none of the first that wait, and keeps what earlier plans promised them
	ModeStrict                   // who can use none of its nodes
)

// DefaultReservations is to how many waiting jobs a place is promised in ModeConservative.
// Those behind them start only where they delay none of these.
const DefaultReservations = 100
