package reach

import (
	"cmp"
	"slices"
)

// Matrix is what one controller knows of the paths between all of them.
type Matrix struct {
	Voters  []string          // IDs
	Reports map[string]Report // by ID: its own, and the recent ones of other members
}

func (m Matrix) quorum() int { return len(m.Voters)/2 + 1 }

// count returns the number of voters other than id that have a report for which holds is true.
func (m Matrix) count(id string, holds func(voter string, r Report) bool) (n int) {
	for _, voter := range m.Voters {
		if r, known := m.Reports[voter]; known && voter != id && holds(voter, r) {
			n++
		}
	}
	return n
}

func (r Report) objectsTo(id string) bool {
	return slices.Contains(r.NoAPI, id) || slices.Contains(r.NoRaft, id)
}

// canReplicate reports whether a voter reaches a quorum's Raft ports.
func (m Matrix) canReplicate(id string) bool {
	own, known := m.Reports[id]
	reached := m.count(id, func(voter string, _ Report) bool { return !slices.Contains(own.NoRaft, voter) })
	return known && slices.Contains(m.Voters, id) && 1+reached >= m.quorum()
}

// CanServe reports whether a voter is known to be able to lead: it can replicate, and a quorum reaches both its ports.
func (m Matrix) CanServe(id string) bool {
	return m.canReplicate(id) && 1+m.count(id, func(_ string, r Report) bool { return !r.objectsTo(id) }) >= m.quorum()
}

// CutOff reports whether a voter is known to be unable to lead, whatever the missing reports say.
func (m Matrix) CutOff(id string) bool {
	unreached := 0
	for _, voter := range m.Voters {
		if slices.Contains(m.Reports[id].NoRaft, voter) {
			unreached++
		}
	}
	objections := m.count(id, func(_ string, r Report) bool { return r.objectsTo(id) })
	return len(m.Voters)-max(unreached, objections) < m.quorum()
}

// APIUnreachable reports whether every other member that has a report, and at least one, fails to reach a server's API.
func (m Matrix) APIUnreachable(id string) bool {
	witnesses := 0
	for other, r := range m.Reports {
		if other == id {
			continue
		}
		if !slices.Contains(r.NoAPI, id) {
			return false
		}
		witnesses++
	}
	return witnesses > 0
}

// Successors returns the voters that are better placed than the leader, the best first. stranded is the number of agents
// that reach a follower but not the leader.
//
// Agents outweigh controllers, because their jobs are at stake. For their sake leadership moves only to a controller
// that has stranded at most half as many, so it stops moving once each has been tried.
func (m Matrix) Successors(leader string, stranded int) []string {
	better := slices.DeleteFunc(slices.Clone(m.Voters), func(id string) bool {
		r := m.Reports[id]
		helpsAgents := stranded > 0 && 2*r.Stranded <= stranded && m.canReplicate(id)
		helpsControllers := r.Stranded <= stranded && m.CanServe(id) && !m.CanServe(leader)
		isStuck := r.Stuck && !m.Reports[leader].Stuck
		return id == leader || r.Legacy || isStuck || (!helpsAgents && !helpsControllers)
	})
	objections := func(id string) int { return m.count(id, func(_ string, r Report) bool { return r.objectsTo(id) }) }
	slices.SortFunc(better, func(a, b string) int {
		x, y := m.Reports[a], m.Reports[b]
		return cmp.Or(cmp.Compare(x.Stranded, y.Stranded), falseFirst(!m.CanServe(a), !m.CanServe(b)),
			m.CompareSuccessors(a, b), cmp.Compare(objections(a), objections(b)), cmp.Compare(a, b))
	})
	return better
}

// CompareFitness orders servers by Report.Unfitness, the healthy ones first.
func (m Matrix) CompareFitness(a, b string) int {
	return cmp.Compare(m.Reports[a].Unfitness(), m.Reports[b].Unfitness())
}

// CompareSuccessors is CompareFitness for a leader's choice, which also prefers a server that has its plugins. Votes
// do not: loading is brief, and an outdated report would delay the election.
func (m Matrix) CompareSuccessors(a, b string) int {
	return cmp.Or(m.CompareFitness(a, b), falseFirst(m.Reports[a].Loading, m.Reports[b].Loading))
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
