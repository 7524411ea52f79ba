package eligible

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// The choices that a request leaves open are made for each component alone: its partition, its node count, and the nodes
// for a preference or a coupled constraint. Two components may then need the same nodes, and could never start together.

// maxSeparations bounds the orders in which the components of one job are tried.
const maxSeparations = 4

// Separate makes other choices for components that leave each other too few nodes, and reports whether it did. It also
// fits them into their limits on nodes. components are all those of one job.
func (q *Queue) Separate(components []*Candidate) (changed bool) {
	defer q.shareNodes(components)
	total := uint32(0)
	for _, c := range components {
		total += c.Nodes
	}
	if !slices.ContainsFunc(components, q.hasChoices) ||
		!slices.ContainsFunc(components, func(c *Candidate) bool { return q.Match.Sets.Nodes(c.Set).Len() < total }) {
		return false
	}
	order := slices.Clone(components)
	for range maxSeparations {
		others, failed := q.separateInOrder(order)
		if failed == nil {
			for c, other := range others {
				*c = other
			}
			return len(others) > 0
		}
		at := slices.Index(order, failed)
		if at == 0 {
			break
		}
		order = slices.Insert(slices.Delete(order, at, at+1), 0, failed)
	}
	return false
}

func (q *Queue) hasChoices(c *Candidate) bool {
	return q.records.list[c.Record].cohort.hasVariants() || c.Nodes < c.Spec.MostNodes()
}

// separateInOrder sets nodes aside for one component after another. It returns the replacements of those that needed
// another choice, or the first that has none.
func (q *Queue) separateInOrder(order []*Candidate) (others map[*Candidate]Candidate, failed *Candidate) {
	others = map[*Candidate]Candidate{}
	taken := q.Nodes.NewSet()
	for i, c := range order {
		rows := q.setAside(c, taken, order[i+1:])
		if rows == nil && i > 0 {
			if other, possible := q.avoiding(c, taken); possible {
				others[c], rows = other, q.setAside(&other, taken, order[i+1:])
			}
		}
		if rows == nil {
			return nil, c
		}
		for _, row := range rows {
			taken.Insert(row)
		}
	}
	return others, nil
}

// setAside returns nodes for a component that are not taken, or nil. It prefers those that later components cannot use,
// and then those that have room first.
func (q *Queue) setAside(c *Candidate, taken inventory.Set, later []*Candidate) []int {
	left := q.Nodes.NewSet()
	left.AddExcept(q.Match.Sets.Nodes(c.Set), taken)
	rows := slices.Collect(left.All())
	if len(rows) < int(c.Nodes) {
		return nil
	}
	rivals := make([]int, len(q.Nodes.List))
	available := make([]int64, len(q.Nodes.List))
	for _, row := range rows {
		available[row] = q.Nodes.AvailableAt(row, c.Need, c.Whole)
		for _, other := range later {
			if q.Match.Sets.Nodes(other.Set).Has(row) {
				rivals[row]++
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b int) int { return cmp.Or(rivals[a]-rivals[b], cmp.Compare(available[a], available[b])) })
	return rows[:c.Nodes]
}

// avoiding assesses a component again, as if it excluded some nodes.
func (q *Queue) avoiding(c *Candidate, nodes inventory.Set) (other Candidate, possible bool) {
	spec, terms := *c.Job.Spec, *c.Job.Spec.On()
	names, _ := core.ExpandHosts(terms.Exclude) // it was validated
	for row := range nodes.All() {
		names = append(names, q.Nodes.List[row].Name)
	}
	terms.Exclude, spec.Terms = core.FoldHosts(names), &terms
	other = *c
	requests, _ := q.assess(&spec, q.variantsOf(&spec))
	request := q.earliest(requests)
	if request.Allowed == 0 {
		return Candidate{}, false
	}
	request.Association = q.associations.of(request.Spec, q.Priorities)
	other.Request, other.Count = &request, 1
	q.avoidKeptNodes(&other)
	return other, true
}
