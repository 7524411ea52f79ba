package scheduler

import (
	"cmp"
	"fmt"
	"math/bits"
	"strings"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	// maxBacklogWaits bounds the reasons that one cycle writes for jobs outside the window, so that
	// a change of reason for a very long queue does not delay the next start.
	maxBacklogWaits = 4 * entryWeight

	// backlogInterval is how soon the next cycle continues with them.
	backlogInterval = 50 * time.Millisecond
)

// backlogWaits notes the reasons of jobs outside the window, given the usage of limits after the plan.
// It goes from the newest job to the oldest, and reports whether it had to stop early.
func (p *picture) backlogWaits(used taken) (more bool) {
	end := len(p.waits) + maxBacklogWaits
	for at := len(p.judged.list) - 1; at >= 0; at-- {
		j := &p.judged.list[at]
		if j.count == 0 || j.eligible && j.queued || p.window.rows[at] != 0 {
			continue
		}
		if len(p.waits) >= end {
			return true
		}
		switch c := j.cohort; {
		case c.template.count == 0:
			if j.told != c.version && !p.wait(j.job, c.reason()) {
				j.told = c.version
			}
		case !j.queued && (j.unexplained || used.allows(c.template.takes)): // else it is at its limit again
			p.wait(j.job, verdict{Reason: core.ReasonPriority})
		}
	}
	return false
}

// waits notes why the jobs in the window stay pending after an admitted plan.
func (l *ledger) waits(plan *abi.Plan, policy string) {
	l.correctHeads(plan)
	for row, c := range l.picture.jobs {
		limited, isLimited := l.limited[uint32(row)]
		switch reason := l.told[row]; {
		case l.deferred[c.id]:
			l.picture.wait(c.job, verdict{Reason: core.ReasonPriority})
		case l.started[row] == c.count:
		case reason == core.ReasonPolicy:
			l.picture.wait(c.job, deferredBy(policy, l.texts[uint32(row)]))
		case isLimited:
			l.picture.wait(c.job, limited)
		case l.picture.stranded.has(row):
			l.picture.wait(c.job, deferredBy(policy, "no reason given, although the job fits on idle nodes"))
		case reason == core.ReasonResources:
			l.picture.wait(c.job, because(reason, "waiting until %s are free", needs(c)))
		case reason != core.ReasonNone:
			l.picture.wait(c.job, verdict{Reason: reason})
		case !queued(c.job):
			l.picture.wait(c.job, verdict{Reason: core.ReasonPriority, Message: "the policy did not start it and gave no reason"})
		}
	}
}

// deferredBy turns a policy's text into one printable line behind its name.
func deferredBy(policy, text string) verdict {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	name, _, _ := strings.Cut(policy, "@")
	return verdict{Reason: core.ReasonPolicy, Message: name + ": " + cmp.Or(strings.Join(words, " "), "no reason given")}
}

// correctHeads gives the reason Resources to a job that does not fit and has no job waiting ahead of it for any
// of its nodes. Policies with one queue for all partitions say Priority there.
func (l *ledger) correctHeads(plan *abi.Plan) {
	p := l.picture
	wanted, seen := make(nodeSet, p.shapes.words), make([]bool, len(p.shapes.sizes))
	visit := func(row uint32) {
		c := p.jobs[row]
		if seen[c.set] || l.started[row] == c.count || l.told[row] == core.ReasonPolicy || !l.taken.allows(c.takes) {
			return
		}
		seen[c.set] = true
		nodes := p.shapes.rows(c.set)
		if !nodes.overlaps(wanted) && l.told[row] != core.ReasonResources && !l.stillFits(c) {
			l.told[row] = core.ReasonResources
		}
		wanted.add(nodes)
	}
	for i := range plan.Proposals {
		visit(plan.Proposals[i].Job)
	}
	for row := range p.jobs {
		visit(uint32(row))
	}
}

// stillFits reports whether the plan leaves enough nodes for a job.
func (l *ledger) stillFits(c *candidate) bool {
	missing := c.nodes
	for i, word := range l.picture.shapes.rows(c.set) {
		for ; word != 0 && missing > 0; word &= word - 1 {
			if l.roomy(c, []uint32{uint32(64*i + bits.TrailingZeros64(word))}) {
				missing--
			}
		}
	}
	return missing == 0
}

func needs(c *candidate) string {
	if c.nodes == 1 {
		return c.need.String() + " on one node"
	}
	return fmt.Sprintf("%v on each of %d nodes", c.need, c.nodes)
}
