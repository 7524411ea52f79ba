package backfill

import (
	"iter"

	"github.com/rowelhq/rowel/sdk/cycle"
)

// Options holds a policy's overrides. The zero value selects the order of Queue, all eligible nodes, best fit
// and EASY backfill.
//
// Within a cycle, each function must return equal results for equal arguments. The functions see the current
// state of the cycle, even during the search for a future start time.
type Options struct {
	// Defer keeps a job pending in this cycle by returning the reason, which users see; "" lets it be scheduled.
	// A deferred job gets no reservation and blocks no other job.
	Defer func(c *cycle.Cycle, job uint32) (reason string)

	// Priority orders the queue: highest first, then lowest ID. nil: the order of Queue.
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

	// Filter reports whether the job may run on the node. It is called for eligible nodes that have enough
	// free resources. nil: all of them are allowed.
	Filter func(c *cycle.Cycle, job, node uint32) bool

	// Score ranks the nodes for a job: highest score first, then lowest weight, then lowest row. It replaces
	// Placement. It is called for every usable node, which slows the cycle down.
	Score func(c *cycle.Cycle, job, node uint32) int64

	// NodeScore is a much faster Score for a ranking that is the same for all jobs. It is called again for a node only
	// when that node's free resources change. Score takes precedence.
	NodeScore func(c *cycle.Cycle, node uint32) int64

	// ScoreLimit bounds the cost of a policy that sets both Score and NodeScore. If it is positive, Score places jobs
	// until it has been called this many times in the cycle. NodeScore places the rest, and ranks the nodes for
	// reservations, preemption, unequal shares and Select.
	ScoreLimit int

	// Select chooses the node set of a multi-node job: to start it, to reserve nodes for it and to preempt for it.
	// It reads the node count from Jobs.Nodes, which differs between calls for a job with unequal shares.
	// nil: Candidates.Best of all candidates.
	Select func(c *cycle.Cycle, job uint32, from *Candidates) Selection

	// Victims chooses the running jobs to preempt for a pending job, and the nodes on which that job then
	// starts. It is called only for jobs that may preempt some running job. If it returns no nodes, the job
	// stays pending. nil: the function Victims.
	Victims func(c *cycle.Cycle, job uint32) (nodes, victims []uint32)

	// PeerVictims is Victims for jobs of the same partition; it requires abi.InputPeers. It is called for a job that
	// can neither start nor preempt by tier or QOS. nil: peers are never preempted.
	PeerVictims func(c *cycle.Cycle, job uint32, search VictimSearch) (nodes, victims []uint32)

	// GPUScore ranks the GPUs of a node that have room for a job's shards, highest first; gpu is an index into
	// Cycle.GPUs(node).Free. nil: the fullest GPU. That is also used in a tie, and on a node whose
	// GPUs are reserved for a pending job.
	GPUScore func(c *cycle.Cycle, job, node uint32, gpu int) int64

	// LicenseVictimScore ranks the running rows that a job may preempt for licenses, highest first. Ties go to the lowest
	// priority, then to the youngest job.
	LicenseVictimScore func(c *cycle.Cycle, job, row uint32) int64

	Placement Placement
	Mode      Mode

	// Reservations is the number of pending jobs that get a backfill reservation in ModeConservative; 0 means
	// DefaultReservations.
	Reservations int

	// FixedReservations is for a forecast in ModeConservative. The reservations of the input keep their nodes, and
	// their times unless they overlap. The other jobs are planned around them, an array with each of its elements.
	FixedReservations bool
}

// Placement is the strategy for choosing among nodes with enough free resources.
type Placement uint8

// The placement strategies. Ties go to the lowest weight, then the lowest row.
const (
	BestFit    Placement = iota // fewest free CPUs, then least free memory
	WorstFit                    // most free CPUs, then most free memory
	LeastWaste                  // smallest sum of the fractions of CPUs and memory left free
)

// Mode is the backfill mode, which determines when a job may overtake a blocked job.
type Mode uint8

// The backfill modes.
const (
	ModeEASY         Mode = iota // if it delays the first blocked job of no node
	ModeConservative             // if it delays none of the first blocked jobs; earlier plans' reservations are kept
	ModeStrict                   // only if it can use none of the blocked job's nodes
)

// DefaultReservations is the default number of backfill reservations in ModeConservative. Jobs further back
// in the queue start only if they delay none of the reserved jobs.
const DefaultReservations = 100
