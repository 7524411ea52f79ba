package validate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// SetReasons sets the reasons of the window's jobs that a valid plan leaves pending. stranded lists, in ascending order,
// the rows of jobs that fit on idle nodes and got no reason from the policy.
func (v *Validator) SetReasons(policy string, stranded []uint32) {
	v.correctHeads()
	q, before := v.window.Queue, v.unexplained
	v.unexplained = map[core.JobID]bool{}
	for i, c := range v.window.Jobs {
		if i%eligible.PrefetchBatch == 0 {
			q.PrefetchReasons(v.window.Jobs[i:])
		}
		row := uint32(i)
		if rows := v.window.AlternativesOf(c); rows != nil && row != v.explaining(rows) {
			continue
		}
		limit, isLimited := v.jobs.limited[row]
		_, isStranded := slices.BinarySearch(stranded, row)
		switch reason := v.jobs.reasons[row]; {
		case v.jobs.deferred[c.ID]:
			q.SetReason(c.Job, cluster.Verdict{Reason: core.ReasonPriority})
		case v.jobs.started[row] == c.Count:
			v.unexplained[c.ID] = c.Job.Reason == core.ReasonNone
			if before[c.ID] && v.unexplained[c.ID] { // a later stage has dropped its start
				q.SetReason(c.Job, cluster.Why(core.ReasonResources, "waiting_for_resources", describeNeed(c)))
			}
		case reason == core.ReasonPolicy:
			q.SetReason(c.Job, DeferredBy(policy, v.jobs.texts[row]))
		case isLimited:
			q.SetReason(c.Job, limit)
		case c.Narrowed != nil && (reason == core.ReasonResources || !v.nodes.enoughFit(c)):
			q.SetReason(c.Job, *c.Narrowed)
		case isStranded:
			q.SetReason(c.Job, DeferredBy(policy, "no reason given, although the job fits on idle nodes"))
		case reason == core.ReasonResources:
			q.SetReason(c.Job, cluster.Why(reason, "waiting_for_resources", describeNeed(c)))
		case reason != core.ReasonNone:
			q.SetReason(c.Job, cluster.Verdict{Reason: reason})
		case !eligible.HasQueueReason(c.Job):
			q.SetReason(c.Job, cluster.Why(core.ReasonPriority, "policy_gave_no_reason"))
		}
	}
}

// explaining returns the row that gives a job with several its reason: the first that waits for resources or for its
// turn, or else the first.
func (v *Validator) explaining(rows []uint32) uint32 {
	at := slices.IndexFunc(rows, func(row uint32) bool {
		_, limited := v.jobs.limited[row]
		return !limited && v.jobs.reasons[row] != core.ReasonPolicy
	})
	return rows[max(at, 0)]
}

// DeferredBy turns a policy's text into one printable line behind its name.
func DeferredBy(policy, text string) cluster.Verdict {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	name, _, _ := strings.Cut(policy, "@")
	return cluster.Why(core.ReasonPolicy, "policy_deferred", name, cmp.Or(strings.Join(words, " "), "no reason given"))
}

// correctHeads gives the reason Resources to a job that does not fit and has no job waiting ahead of it for any
// of its nodes. Policies with one queue for all partitions say Priority there.
func (v *Validator) correctHeads() {
	q := v.window.Queue
	wanted, seen := q.Nodes.NewSet(), make([]bool, q.Match.Sets.Len())
	visit := func(row uint32) {
		c, reason := v.window.Jobs[row], &v.jobs.reasons[row]
		if seen[c.Set] || v.jobs.started[row] == c.Count || *reason == core.ReasonPolicy || !v.Usage.Allows(c.Takes) {
			return
		}
		seen[c.Set] = true
		nodes := q.Match.Sets.Nodes(c.Set)
		if !nodes.Overlaps(wanted) && *reason != core.ReasonResources && !v.nodes.enoughFit(c) {
			*reason = core.ReasonResources
		}
		wanted.Add(nodes)
	}
	for i := range v.plan.Proposals {
		visit(v.plan.Proposals[i].Job)
	}
	for row := range v.window.Jobs {
		visit(uint32(row))
	}
}

func describeNeed(c *eligible.Candidate) string {
	if c.Split != nil {
		all := cluster.Asked(c.Spec, c.Nodes)
		total := core.Resources{CPUs: uint32(all.CPUs), MemoryMiB: all.MemoryMiB + all.MemoryShareMiB, Gres: all.Gres}
		if c.Split.MinNodes == c.Split.MaxNodes {
			return fmt.Sprintf("%v on %d nodes together", total, c.Split.MinNodes)
		}
		return fmt.Sprintf("%v on %d or more nodes together", total, c.Split.MinNodes)
	}
	if c.Nodes == 1 {
		return c.Need.String() + " on one node"
	}
	return fmt.Sprintf("%v on each of %d nodes", c.Need, c.Nodes)
}
