// Package cycle is a policy's view of one scheduling cycle: the input, the remaining free resources, and the methods
// that add proposals to the plan. Package sdk exposes its type as sdk.Cycle.
package cycle

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Cycle is one scheduling cycle: the picture to read, what is still free, and the
// methods that propose. Rows number nodes and jobs as the picture's columns do.
//
// A loop over nodes should take the columns that it reads into local variables first: a
// method call for each pair of job and node doubles the cost of a cycle.
type Cycle struct {
	*abi.Picture

	// Free is what nodes and limits have left. It shrinks as Start takes from it; the picture's
	// own columns keep what was free when the cycle began. Read only.
	Free Free

	left   []uint32 // starts that each job may still make
	busy   []bool   // by node: something runs there; nil if no job cares
	making *making  // nil: nobody was asked to make way
	stamps []uint32 // by node: the last call of Start that named it
	calls  uint32
	plan   abi.Plan

	reasons  map[string]uint16 // the numbers of plan.Reasons
	deferred []bool            // by job; nil: none is
}

// New opens a cycle over a picture, which is not changed. Columns that it leaves out are there in
// the cycle.
func New(p *abi.Picture) *Cycle {
	p = p.Complete()
	p.Data = p.Data.Clone()
	return &Cycle{
		Picture: p,
		Free:    freeIn(p),
		busy:    busyIn(p),
		left:    slices.Clone(p.Jobs.Count),
		stamps:  make([]uint32, p.Nodes.Len()),
		plan: abi.Plan{
			Cycle:     p.Cycle,
			Proposals: make([]abi.Proposal, 0, p.Jobs.Len()+p.Jobs.Len()/8),
		},
	}
}

// Plan returns what has been proposed so far.
func (c *Cycle) Plan() *abi.Plan {
	c.plan.State = c.Data.Changes()
	return &c.plan
}

// Left returns how many more times the job may be started in this cycle: 1 or 0, or
// more for an array.
func (c *Cycle) Left(job uint32) uint32 { return c.left[job] }

// Start proposes to run the job on the nodes now and takes what it needs from Free. It
// reports false, and proposes nothing, when the core would refuse it: nothing of the job is left to
// start, a limit is in the way, the nodes are not as many as it asks for or one is named twice,
// lies outside the job's set or has too little free.
func (c *Cycle) Start(job uint32, nodes ...uint32) bool {
	if int(job) >= len(c.left) || c.left[job] == 0 || uint64(len(nodes)) != uint64(c.Jobs.Nodes[job]) || len(nodes) == 0 ||
		!c.Permits(job) {
		return false
	}
	demand := c.Jobs.Demand[job]
	cpus, memory, set := c.Jobs.CPUs[job], c.Jobs.Memory[job], c.Set(c.Jobs.Set[job])
	freeCPUs, freeMemory, stamps := c.Free.CPUs, c.Free.Memory, c.stamps
	c.calls++
	for _, n := range nodes {
		if int(n) >= len(stamps) || stamps[n] == c.calls || set[n/64]>>(n%64)&1 == 0 ||
			freeCPUs[n] < cpus || freeMemory[n] < memory || demand != 0 && !c.Suits(n, demand) {
			return false
		}
		stamps[n] = c.calls
	}
	first, list := uint32(len(c.plan.Nodes)), c.plan.Nodes
	for _, n := range nodes {
		freeCPUs[n] -= cpus
		freeMemory[n] -= memory
		list = append(list, n)
	}
	if demand != 0 || c.busy != nil || c.Jobs.Takes[job] != 0 {
		c.takeMore(job, nodes)
	}
	c.left[job]--
	c.plan.Nodes = list
	p := c.propose(abi.Start, job)
	p.FirstNode, p.NodeCount = first, uint32(len(nodes))
	return true
}

// Reserve says that the job waits for resources and is expected to start on the nodes at
// that time, in Unix milliseconds. It informs; it holds nothing.
func (c *Cycle) Reserve(job uint32, at int64, nodes ...uint32) {
	c.plan.Add(abi.Proposal{Kind: abi.Reserve, Reason: abi.BecauseResources, Job: job, At: at}, nodes...)
}

// Skip says why the job, or what is left of an array, does not start now.
func (c *Cycle) Skip(job uint32, reason abi.SkipReason) {
	c.propose(abi.Skip, job).Reason = reason
}

// propose adds a proposal, to be filled in where it stands: guests copy slowly.
func (c *Cycle) propose(kind abi.ProposalKind, job uint32) *abi.Proposal {
	n := len(c.plan.Proposals)
	c.plan.Proposals = slices.Grow(c.plan.Proposals, 1)[:n+1]
	p := &c.plan.Proposals[n]
	p.Kind, p.Job = kind, job
	return p
}

// SkipAll says of each of the jobs what Skip says of one.
func (c *Cycle) SkipAll(jobs []uint32, reason abi.SkipReason) {
	before := len(c.plan.Proposals)
	c.plan.Proposals = slices.Grow(c.plan.Proposals, len(jobs))[:before+len(jobs)]
	added := c.plan.Proposals[before:][:len(jobs)]
	for i, job := range jobs {
		p := &added[i]
		p.Kind, p.Reason, p.Job = abi.Skip, reason, job
	}
}

// Log writes one line to the controller's log, at one of the levels of package abi. The
// controller keeps a bounded number of lines a cycle and drops the rest.
func (c *Cycle) Log(level int32, line string) { Log(level, line) }
