package plans

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// checkBlocks returns why --exclusive=topo, of this job or of a running one, forbids a start now. The scheduler says which
// nodes a job's blocks have, so the state needs no topology. The components of a heterogeneous job may share blocks.
func (ap *Applier) checkBlocks(job *core.Job, start core.Start) error {
	isRival := func(other *core.Job) bool {
		return other.State.Allocated() && (job.HetLeader() == 0 || other.HetLeader() != job.HetLeader())
	}
	nodes := start.Nodes
	if start.Blocked != "" {
		blocked, err := core.ExpandHosts(start.Blocked)
		if err != nil {
			return core.Refuse(core.Invalid, "in_job", job.DisplayID(), err)
		}
		ap.Flush()
		for _, node := range blocked {
			for other := range ap.Tables.Jobs.On(node) {
				if isRival(other) {
					return core.Refuse(core.Conflict, "block_in_use", job.DisplayID(), node, other.DisplayID())
				}
			}
		}
		nodes = slices.Concat(nodes, blocked)
	}
	if ap.Tables.Jobs.Owners.Items.Len() == 0 {
		return nil
	}
	for _, node := range nodes {
		for key, owner := range ap.Tables.Jobs.Owners.From(db.Named{Name: node}) {
			if key.Name != node {
				break
			}
			if owner = ap.Job(owner.ID); owner.PlacedBy().Blocked != "" && isRival(owner) {
				return core.Refuse(core.Conflict, "block_in_use", job.DisplayID(), node, owner.DisplayID())
			}
		}
	}
	return nil
}
