// Package cycle is a policy's view of one scheduling cycle: the input, the remaining free resources, and the methods
// that add proposals to the plan. Package sdk exposes its type as sdk.Cycle.
package cycle

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Cycle is one scheduling cycle: the scheduling input, the remaining free resources, and the methods that add
// proposals to the plan. Nodes and jobs are identified by their rows in the input.
//
// A loop over nodes should first copy the columns that it reads into local variables: one method call per
// pair of job and node doubles the cost of a cycle.
type Cycle struct {
	*abi.Picture

	// Free holds the remaining node resources and limits. Start reduces it, while the input's own columns
	// keep their values from the start of the cycle. Read only.
	Free Free

	left   []uint32 // starts that each job may still make
	busy   []bool   // by node: something runs there; nil if no job cares
	making *making  // nil: nobody was asked to make way
	gpus   []GPUs   // by node; nil: none has shards
	stamps []uint32 // by node: the last call of Start that named it
	calls  uint32
	plan   abi.Plan

	sums map[[3]uint32]uint32 // the rows that NeedOf added to Demands

	components, alternatives [][]uint32 // by job; nil: there are none

	reasons  map[string]uint16 // the numbers of plan.Reasons
	deferred []bool            // by job; nil: none is
}

// New starts a cycle on a scheduling input, which it does not modify. The cycle fills in omitted columns.
func New(p *abi.Picture) *Cycle {
	p = p.Complete()
	p.Data = p.Data.Clone()
	c := &Cycle{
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
	c.components, c.alternatives = byRow(p.Components.Jobs(), p.Jobs.Len()), byRow(p.Alternatives.Jobs(), p.Jobs.Len())
	c.openGPUs()
	return c
}

// Plan returns the proposals made so far.
func (c *Cycle) Plan() *abi.Plan {
	c.plan.State = c.Data.Changes()
	return &c.plan
}

// Left returns how many more times the job may be started in this cycle: 1 or 0, or
// more for an array.
func (c *Cycle) Left(job uint32) uint32 { return c.left[job] }

// Start proposes to start the job on the nodes now, and subtracts its request from Free. It returns false and
// proposes nothing if the controller would reject the start: the job has no starts left or exceeds a limit,
// the node count is wrong, or a node is repeated, ineligible or short of resources.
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
		c.takeLimits(job)
		for _, n := range nodes {
			c.takeDemand(job, n, demand, abi.AnyGPU)
		}
	}
	c.useStart(job)
	c.plan.Nodes = list
	p := c.propose(abi.Start, job)
	p.FirstNode, p.NodeCount = first, uint32(len(nodes))
	return true
}

// Reserve records a backfill reservation: the job is waiting for resources and is expected to start on the
// nodes at that time, in Unix milliseconds. It is informational and holds no resources.
func (c *Cycle) Reserve(job uint32, at int64, nodes ...uint32) {
	c.ReserveShares(job, at, nodes, nil)
}

// Skip gives the reason why the job, or the rest of an array, stays pending.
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

// SkipAll calls Skip for each of the jobs.
func (c *Cycle) SkipAll(jobs []uint32, reason abi.SkipReason) {
	before := len(c.plan.Proposals)
	c.plan.Proposals = slices.Grow(c.plan.Proposals, len(jobs))[:before+len(jobs)]
	added := c.plan.Proposals[before:][:len(jobs)]
	for i, job := range jobs {
		p := &added[i]
		p.Kind, p.Reason, p.Job = abi.Skip, reason, job
	}
}

// ReportOrder says in which order the policy takes the jobs, so that users see it. No rows stand for the order of the
// input. Package backfill calls it.
func (c *Cycle) ReportOrder(jobs ...uint32) { c.plan.Ordered, c.plan.Order = true, slices.Clone(jobs) }

// Log writes one line to the controller's log, at one of the log levels of package abi. The controller keeps
// a limited number of lines per cycle and drops the rest.
func (c *Cycle) Log(level int32, line string) { Log(level, line) }
