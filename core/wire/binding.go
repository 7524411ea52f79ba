package wire

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
)

// After returns the binding of a node once it was welcomed; b may be nil. The leader has compared
// the clusters, unless it is too old to do so. Such a leader is refused with a Denied error if the
// node's own cluster cannot have one any more.
func (b *ClusterBinding) After(welcome *Welcome) (*ClusterBinding, error) {
	if welcome.GetCluster() == nil && b.GetId() != "" {
		return nil, core.Errorf(core.Denied, "cluster ID mismatch: this node belongs to cluster %s, and controller %s is too old to be a member of it: "+
			`correct agent.controllers, or see "rowel agent --reset" in docs/nodes.md`, b.GetId(), welcome.GetLeader())
	}
	return cmp.Or(welcome.GetCluster(), b, &ClusterBinding{}), nil
}
