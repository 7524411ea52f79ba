package core

// Choice picks nodes for a job whose constraint needs a number of nodes of each of several kinds, and accepts
// any nodes for the rest. Each node counts toward only one kind. Offer the required nodes first, then the
// others from best to worst: the result is then optimal.
//
// The feasible sets form a transversal matroid, for which the greedy choice is optimal. By Hall's theorem, a
// set is feasible if, for every subset of kinds, the nodes that have only those kinds do not outnumber the
// places of those kinds plus the unconstrained places.
type Choice struct {
	left   []uint32 // by set of kinds: places for nodes of no other kind
	places uint32   // altogether
}

// NewChoice returns a choice of that many nodes, which must be at least the sum of the counts.
func NewChoice(nodes uint32, counts []FeatureCount) *Choice {
	rest := nodes
	for _, c := range counts {
		rest -= min(rest, c.Nodes)
	}
	left := make([]uint32, 1<<len(counts))
	for kinds := range left {
		left[kinds] = rest
		for i, c := range counts {
			if kinds&(1<<i) != 0 {
				left[kinds] += c.Nodes
			}
		}
	}
	return &Choice{left: left, places: nodes}
}

// Take offers a node and reports whether it is chosen. Bit i of kinds is set if the node passes the test of
// count i.
func (c *Choice) Take(kinds uint) bool {
	for set, left := range c.left {
		if kinds&^uint(set) == 0 && left == 0 {
			return false
		}
	}
	for set := range c.left {
		if kinds&^uint(set) == 0 {
			c.left[set]--
		}
	}
	c.places--
	return true
}

// Complete reports whether enough nodes have been chosen.
func (c *Choice) Complete() bool { return c.places == 0 }
