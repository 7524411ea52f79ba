package layout

import (
	"fmt"
	"slices"
)

// SetLost replaces the nodes that steps cannot use. reasons says why, by node.
func (p *Pool) SetLost(reasons map[string]string) {
	for _, n := range p.nodes {
		n.lost = reasons[n.Name]
	}
}

// lostError refuses a step that needs a lost node.
type lostError struct{ reason string }

func (e lostError) Error() string { return noNodes + ": " + e.reason }

// explain adds a lost node to a refusal, since the step may have fitted the whole job.
func (p *Pool) explain(refusal error) error {
	i := slices.IndexFunc(p.nodes, func(n *node) bool { return n.lost != "" })
	if refusal != nil && i == 0 && !slices.ContainsFunc(p.nodes, func(n *node) bool { return n.lost == "" }) {
		return lostError{p.nodes[0].lost}
	}
	if _, named := refusal.(lostError); named || refusal == nil || i < 0 {
		return refusal
	}
	return fmt.Errorf("%w; %s", refusal, p.nodes[i].lost)
}
