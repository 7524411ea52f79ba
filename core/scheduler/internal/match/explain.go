package match

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// rule is a cause for which a job cannot use a node. A node counts for the first that applies, in this order.
type rule int

const (
	byPartition rule = iota
	byConstraint
	byReservation
	bySize
	byService
	byJobs
	byCPULimit
	noRule
)

// maxExamples is how many nodes an explanation names for each rule.
const maxExamples = 3

// CountNodes fills in e.Free and e.Rules, from e.Job and e.Need. excluded has the reason for each node that a scheduling
// rule keeps the job off.
func (m *Matcher) CountNodes(e *core.Explanation, region uint32, excluded map[string]string) {
	in, spec := &m.regions.all[region], e.Job.Spec
	counts := []core.RuleCount{
		byPartition:   {Rule: "are not in partition " + in.partition.Name},
		byConstraint:  {Rule: "are not among the nodes" + in.key.String()},
		byReservation: {Rule: "are reserved during the job's time limit"},
		bySize:        {Rule: "are too small for " + e.Need.String()},
		byService:     {Rule: "are drained or down"},
		byJobs:        {Rule: "have too few free resources"},
		byCPULimit:    {Rule: "are at the partition's limit on CPUs per node"},
	}
	var left []uint32
	if in.partition.MaxCPUsPerNode > 0 {
		left = m.nodes.CPUsLeft(in.partition.Partition)
	}
	for row, node := range m.nodes.List {
		cause := m.regions.excludedBy(in, row)
		switch {
		case cause != noRule:
		case !e.Need.FitsIn(node.Capacity):
			cause = bySize
		case !m.regions.leaves(in.ground, node, e.Need):
			cause = byReservation
		case excluded[node.Name] != "":
			text := "are excluded by rule " + excluded[node.Name]
			cause = rule(slices.IndexFunc(counts, func(c core.RuleCount) bool { return c.Rule == text }))
			if cause < 0 {
				cause, counts = rule(len(counts)), append(counts, core.RuleCount{Rule: text})
			}
		case !node.Schedulable():
			cause = byService
		case !e.Need.FitsIn(m.nodes.Free[row]), NeedsIdleNodes(spec) && node.Jobs > 0:
			cause = byJobs
		case left != nil && (e.Need.CPUs > left[row] || spec.Exclusive && node.Capacity.CPUs > left[row]):
			cause = byCPULimit
		default:
			e.Free++
			continue
		}
		counts[cause].Nodes++
		if len(counts[cause].Examples) < maxExamples {
			counts[cause].Examples = append(counts[cause].Examples, node.Name)
		}
	}
	e.Rules = slices.DeleteFunc(counts, func(c core.RuleCount) bool { return c.Nodes == 0 })
}
