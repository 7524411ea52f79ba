package eligible

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// Of the jobs that are rerun for the fault of one node, one may have caused it, and would harm the others again on their
// next node. So they prefer nodes without one another. No job waits for that.

// maxApart is how many of them are placed so. Spreading more would take too many idle nodes from wide jobs.
const maxApart = 8

// rerunGroups holds the groups of one Update, by the node that was blamed.
type rerunGroups map[string]*rerunGroup

type rerunGroup struct {
	running int
	ranks   *[]uint32 // see Candidate.Ranks
}

// rerunsOf returns the group of a job, or nil if it is no rerun.
func (q *Queue) rerunsOf(job *core.Job) *rerunGroup {
	blamed := job.RerunForNode()
	if blamed == "" {
		return nil
	}
	return lazymap.Get(&q.reruns, blamed, func() *rerunGroup { return q.newRerunGroup(blamed) })
}

func (q *Queue) newRerunGroup(blamed string) *rerunGroup {
	const taken, off = 1, 2
	group, ranks := &rerunGroup{}, make([]uint32, len(q.Nodes.List))
	for job := range q.Source.Allocated() {
		if job.RerunForNode() != blamed {
			continue
		}
		group.running++
		for _, placement := range job.Placements {
			if row, known := q.Nodes.Rows[placement.Node]; known {
				ranks[row] = taken
			}
		}
	}
	if group.running == 0 || group.running >= maxApart {
		return group
	}
	for row, node := range q.Nodes.List {
		if node.Power.State != "" { // a preference outranks the weight that keeps jobs off such a node
			ranks[row] = off
		}
	}
	group.ranks = &ranks
	return group
}

// StartsApart returns how many of a plan's starts put no two reruns of one group on a node. The policy cannot know that
// of its own starts, so the rest is for another pass.
func (q *Queue) StartsApart(starts []core.Start) int {
	if len(q.Kept) < 2 {
		return len(starts)
	}
	planned := map[*rerunGroup][]string{}
	counts := map[*rerunGroup]int{}
	for i, start := range starts {
		job := q.Source.Job(start.Job)
		group := q.rerunsOf(job)
		if group == nil || job.HetLeader() != 0 || group.running+counts[group] >= maxApart {
			continue
		}
		if slices.ContainsFunc(start.Nodes, func(name string) bool { return slices.Contains(planned[group], name) }) {
			return i
		}
		planned[group] = append(planned[group], start.Nodes...)
		counts[group]++
	}
	return len(starts)
}
