package validate

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// blockedBy returns core.Start.Blocked for a job on some nodes.
func blockedBy(q *eligible.Queue, spec *core.JobSpec, nodes []string) string {
	if !q.OwnsBlocks(spec) {
		return ""
	}
	network, seen := q.Topology.Partition(spec.Partition), map[int]bool{}
	var blocked []string
	for _, node := range nodes {
		if block := network.Leaf(node); block < 0 {
			blocked = append(blocked, node)
		} else if !seen[block] {
			seen[block] = true
			blocked = append(blocked, network.Units[block].Nodes...)
		}
	}
	if len(seen) == 0 {
		return ""
	}
	return core.FoldHosts(blocked)
}

// dropBlockSharers drops each start that would share a block with an earlier one of the plan although one of them has
// --exclusive=topo. The next cycle offers that job other nodes. It also drops such a job if its blocks would delay the
// backfill reservation of a job before it.
func (v *Validator) dropBlockSharers() {
	if !slices.ContainsFunc(v.Starts, func(s core.Start) bool { return s.Blocked != "" }) {
		return
	}
	rows := map[core.JobID]int{}
	for row, c := range slices.Backward(v.window.Jobs) {
		rows[c.ID] = row
	}
	used, closed := map[string]int{}, map[string]int{} // by node: the last start that runs there, or that blocks it
	var kept []core.Start
	for _, start := range v.Starts {
		c := v.window.Jobs[rows[start.Job]]
		blocked, _ := core.ExpandHosts(start.Blocked) // none if it is empty
		takenIn := func(by map[string]int) func(string) bool {
			return func(node string) bool {
				other, taken := by[node]
				return taken && (c.Job.HetLeader() == 0 || v.window.Jobs[other].Job.HetLeader() != c.Job.HetLeader())
			}
		}
		switch {
		case slices.ContainsFunc(start.Nodes, takenIn(closed)), slices.ContainsFunc(blocked, takenIn(used)):
			continue
		case v.delaysReservation(c, blocked, rows):
			v.window.Queue.SetReason(c.Job, cluster.Verdict{Reason: core.ReasonPriority})
			continue
		}
		for _, node := range start.Nodes {
			used[node] = rows[start.Job]
		}
		for _, node := range blocked {
			closed[node] = rows[start.Job]
		}
		kept = append(kept, start)
	}
	v.Starts = kept
}

// delaysReservation reports whether a job that starts now may still block a node when an earlier job is to start there.
func (v *Validator) delaysReservation(c *eligible.Candidate, blocked []string, rows map[core.JobID]int) bool {
	now := v.window.Queue.Now
	limit := c.Spec.LimitAt(now)
	return slices.ContainsFunc(v.Expected, func(e core.ExpectedStart) bool {
		outlasts := !e.At.IsZero() && (limit == core.Unlimited || now.Add(limit).After(e.At))
		overlaps := slices.ContainsFunc(e.Nodes, func(node string) bool { return slices.Contains(blocked, node) })
		return rows[e.Job] < rows[c.ID] && outlasts && overlaps
	})
}
