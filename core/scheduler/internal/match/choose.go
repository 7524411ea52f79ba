package match

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Most jobs take any nodes of a set. Some constraints couple the nodes, which a policy cannot express: the same one of
// several features on all, counts of features, --nodelist and --contiguous. For these, the matcher finds the nodes that
// are available first, and the policy sees only those.

// query is the input of choose.
type query struct {
	request
	counted core.Resources // the part of the need that must be free
	nodes   uint32
	whole   bool
	order   order
}

type choice struct{ set, size uint32 }

// choose returns the set for a constraint that couples nodes. Its size is below q.nodes if no nodes will do.
func (m *Matcher) choose(q query, c *constraint) (set, size uint32) {
	if known, ok := m.choices[q]; ok {
		return known.set, known.size
	}
	var best []int
	bestAt, most := int64(-1), 0
	for option := range max(1, len(c.Options())) {
		rows := m.suitable(q, c, option)
		most = max(most, len(rows))
		if len(rows) < int(q.nodes) {
			continue
		}
		if at, chosen := m.earliest(q, c, rows); chosen != nil && (bestAt < 0 || at < bestAt) {
			best, bestAt = chosen, at
		}
	}
	answer := choice{size: uint32(min(most, int(q.nodes)-1))}
	if best != nil {
		answer = choice{m.Sets.AddRows(best), uint32(len(best))}
	}
	m.choices[q] = answer
	return answer.set, answer.size
}

// suitable returns the rows that can hold the request and match one option of the constraint.
func (m *Matcher) suitable(q query, c *constraint, option int) (rows []int) {
	options := c.Options()
	for row := range m.regions.all[q.region].nodes.All() {
		if node := m.nodes.List[row]; node.Schedulable() && q.need.FitsIn(node.Capacity) &&
			m.regions.leaves(m.regions.all[q.region].ground, node, q.need) &&
			(len(options) <= 1 || options[option].Match(m.regions.constraints.featuresOf(row))) {
			rows = append(rows, row)
		}
	}
	return rows
}

// earliest returns when enough of the rows are available, and the rows to offer: all, unless only some combinations
// meet the constraint.
func (m *Matcher) earliest(q query, c *constraint, rows []int) (int64, []int) {
	available := make(map[int]int64, len(rows))
	for _, row := range rows {
		if q.order != largestFirst {
			available[row] = m.nodes.AvailableAt(row, q.counted, q.whole)
		}
	}
	if c.Contiguous() {
		return m.earliestContiguous(int(q.nodes), c, rows, available)
	}
	unlisted := func(row int) int {
		if c.listed.Has(row) {
			return 0
		}
		return 1
	}
	sorted := slices.Clone(rows)
	slices.SortStableFunc(sorted, func(x, y int) int {
		weights := m.nodes.Weights
		return cmp.Or(unlisted(x)-unlisted(y), cmp.Compare(available[x], available[y]), m.compareRooms(q, x, y),
			cmp.Compare(weights[x], weights[y]))
	})
	if len(c.Counts()) == 0 && len(c.Listed()) == 0 {
		return available[sorted[q.nodes-1]], rows
	}
	combination := core.NewChoice(q.nodes, c.Counts())
	var chosen []int
	latest, listed := int64(0), 0
	for _, row := range sorted {
		if combination.Complete() {
			break
		}
		if combination.Take(c.Kinds(m.regions.constraints.featuresOf(row))) {
			chosen = append(chosen, row)
			latest = max(latest, available[row])
			listed += 1 - unlisted(row)
		}
	}
	if !combination.Complete() || listed < len(c.Listed()) {
		return 0, nil
	}
	return latest, chosen
}

// earliestContiguous is earliest for n nodes with consecutive names.
func (m *Matcher) earliestContiguous(n int, c *constraint, rows []int, available map[int]int64) (at int64, chosen []int) {
	sorted := slices.Clone(rows)
	slices.SortFunc(sorted, func(x, y int) int { return core.CompareHosts(m.nodes.List[x].Name, m.nodes.List[y].Name) })
	for i := 0; i+n <= len(sorted); i++ {
		run := sorted[i : i+n]
		sites, latest := make([]core.Site, n), int64(0)
		for i, row := range run {
			sites[i] = core.Site{Name: m.nodes.List[row].Name, Features: m.regions.constraints.featuresOf(row)}
			latest = max(latest, available[row])
		}
		if (chosen == nil || latest < at) && c.Refuses(sites) == nil {
			at, chosen = latest, run
		}
	}
	return at, chosen
}
