package cycle

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// ComponentsOf returns the rows of all components of a heterogeneous job in order, or nil for another job. A policy must
// start or preempt for all of them or none, each on different nodes. It requires abi.InputComponents.
func (c *Cycle) ComponentsOf(job uint32) []uint32 {
	if c.components == nil {
		return nil
	}
	return c.components[job]
}

// Withdraw turns the starts and preemptions of a heterogeneous job's components into skips, for a policy that could not
// place them all. Their resources stay set aside for the rest of the cycle.
func (c *Cycle) Withdraw(job uint32) {
	for i, p := range c.plan.Proposals {
		if (p.Kind == abi.Start || p.Kind == abi.Preempt) && slices.Contains(c.ComponentsOf(job), p.Job) {
			c.plan.Proposals[i] = abi.Proposal{Kind: abi.Skip, Job: p.Job, Reason: abi.BecauseResources}
		}
	}
}
