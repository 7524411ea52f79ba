package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// Cycle is one scheduling cycle: the picture, what is still free, and the methods that
// propose.
type Cycle = cycle.Cycle

// Schedule decides one cycle: it reads the cycle's picture and proposes through the
// cycle's methods. It keeps nothing between calls; equal pictures must give equal plans.
type Schedule = func(*Cycle)

// Policy orders the queue and proposes placements. Everything but Info is optional: what is
// left out, package backfill does. Jobs and nodes are rows of the picture's columns.
type Policy struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see the Input constants of package abi.
	Inputs []string

	// Defer keeps a job pending in this cycle by returning the reason, which users see; "" lets it be scheduled.
	// A deferred job gets no reservation and blocks no other job.
	Defer func(c *Cycle, job uint32) (reason string)

	// Priority says which job is considered first: the one with the most, and of equal ones
	// the one with the lowest ID. By default it is the priority in the picture.
	Priority func(c *Cycle, job uint32) int64

	// BackfillPriority orders the jobs behind the reservation, highest first. By default they keep their order.
	BackfillPriority func(c *Cycle, job uint32) int64

	// Estimate returns a job's expected run time in seconds, for backfill. By default it is the time limit.
	Estimate func(c *Cycle, job uint32) uint32

	// Filter reports whether the job may run on the node. It is asked about nodes of the
	// job's set that have room for it. By default it may run on all of them.
	Filter func(c *Cycle, job, node uint32) bool

	// Score says which of the nodes that have room are used first: those with the most. By
	// default it is best fit.
	Score func(c *Cycle, job, node uint32) int64

	// Select chooses the node set of a multi-node job. By default it gets the nodes with the best scores.
	Select func(c *Cycle, job uint32, from *backfill.Candidates) backfill.Selection

	// Victims says which running jobs make way for one that waits, and on which nodes it then
	// starts. By default it is backfill.Victims: the fewest that suffice.
	Victims func(c *Cycle, job uint32) (nodes, victims []uint32)

	// PeerVictims is Victims for jobs of the same partition. It requires abi.InputPeers.
	PeerVictims func(c *Cycle, job uint32, search backfill.VictimSearch) (nodes, victims []uint32)

	// Schedule replaces all of it; the others are then not used. backfill.Schedule takes
	// them among its options, with what this type does not offer.
	Schedule Schedule
}

// Run decides one cycle natively, as a guest would. The picture is not changed.
func (p Policy) Run(picture *abi.Picture) *abi.Plan {
	picture = picture.Select(p.Inputs)
	if p.Schedule != nil {
		return Run(p.Schedule, picture)
	}
	return Run(func(c *Cycle) {
		backfill.Schedule(c, backfill.Options{
			Defer: p.Defer, Priority: p.Priority, Filter: p.Filter, Score: p.Score, Victims: p.Victims,
			BackfillPriority: p.BackfillPriority, Estimate: p.Estimate, Select: p.Select, PeerVictims: p.PeerVictims,
		})
	}, picture)
}

// Run runs a schedule function natively on a picture, as a guest would run it. The
// picture is not changed.
func Run(schedule Schedule, picture *abi.Picture) *abi.Plan {
	c := cycle.New(picture)
	schedule(c)
	return c.Plan()
}

func (p Policy) describe() []byte     { return p.manifest(abi.KindPolicy, p.Inputs, nil, "") }
func (p Policy) configure() Configure { return p.Configure }

func (p Policy) work(request, out []byte) []byte {
	picture, err := abi.OpenPicture(request)
	if err != nil {
		panic("open picture: " + err.Error())
	}
	plan := p.Run(picture)
	size := plan.Size()
	if size > cap(out) {
		out = make([]byte, size+size/4)
	}
	out = out[:size]
	plan.Encode(out)
	return out
}
