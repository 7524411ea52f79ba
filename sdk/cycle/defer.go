package cycle

import (
	"unicode/utf8"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Defer keeps a job pending in this cycle, with a reason that `rowel queue` and `rowel explain` show beside the
// policy's name. It overrides the reason of a Skip or Reserve, and later calls of Start for the job fail.
//
// The reason is cut to abi.MaxReasonSize bytes. Each change of it is replicated, so prefer "until 18:00" to a countdown.
// Deferring a component of a heterogeneous job defers all.
func (c *Cycle) Defer(job uint32, reason string) {
	for _, other := range c.ComponentsOf(job) {
		if other != job && !c.Deferred(other) {
			c.deferOne(other, reason)
		}
	}
	c.deferOne(job, reason)
}

func (c *Cycle) deferOne(job uint32, reason string) {
	c.left[job] = 0
	if end := abi.MaxReasonSize; len(reason) > end {
		for end > 0 && !utf8.RuneStart(reason[end]) {
			end--
		}
		reason = reason[:end]
	}
	if c.reasons == nil {
		c.reasons, c.deferred = map[string]uint16{"": 0}, make([]bool, len(c.left))
	}
	c.deferred[job] = true
	number, known := c.reasons[reason]
	if !known && len(c.plan.Reasons) < abi.MaxReasons {
		c.plan.Reasons = append(c.plan.Reasons, reason)
		number = uint16(len(c.plan.Reasons))
		c.reasons[reason] = number
	}
	p := c.propose(abi.Skip, job)
	p.Reason, p.Text = abi.BecausePolicy, number
}

// Throttle lets at most that many more elements of an array start in this cycle.
func (c *Cycle) Throttle(job, starts uint32) { c.left[job] = min(c.left[job], starts) }

// Deferred reports whether Defer was called for the job in this cycle.
func (c *Cycle) Deferred(job uint32) bool { return c.deferred != nil && c.deferred[job] }
