package plancheck

import (
	"fmt"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Components returns an error if a plan places only some components of a heterogeneous job, or two on one node. The
// plan's proposals must be within its lists.
func Components(p *abi.Picture, plan *abi.Plan) error {
	if p.Components.Len() == 0 {
		return nil
	}
	placed := map[uint32][]uint32{}
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start || proposal.Kind == abi.Preempt {
			placed[proposal.Job] = append(placed[proposal.Job], plan.NodesOf(proposal)...)
		}
	}
	for _, components := range p.Components.Jobs() {
		id, used := p.Jobs.ID[components[0]], map[uint32]bool{}
		for _, job := range components {
			if (placed[job] == nil) != (placed[components[0]] == nil) {
				return fmt.Errorf("only some components of job %d are started", id)
			}
			for _, n := range placed[job] {
				if used[n] {
					return fmt.Errorf("job %d is given node %d more than once", id, n)
				}
				used[n] = true
			}
		}
	}
	return nil
}
