package dispatch

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Cluster identifies the cluster that this controller is a member of.
type Cluster interface {
	ClusterID() string
	// RecoveredFrom returns the IDs of the clusters that this one replaced by recovery.
	RecoveredFrom() []string
}

const moveRemedy = `correct agent.controllers or bring back the cluster's data; ` +
	`to move the node to this cluster, see "rowel agent --reset" in docs/nodes.md`

// binding returns what an accepted agent stores about this cluster.
func (d *Dispatch) binding() *wire.ClusterBinding {
	if d.config.Cluster == nil {
		return nil
	}
	view := d.view()
	return &wire.ClusterBinding{Id: d.config.Cluster.ClusterID(), Restores: view.Restores(), FeatureLevel: view.Level()}
}

// checkCluster refuses an agent whose job IDs may mean other jobs than they do here. It must run
// before the registration, so that the state only ever has the spools of this cluster and of those
// that it was restored from. A stale view can only cause a refusal, which the agent retries.
func (d *Dispatch) checkCluster(hello *wire.AgentHello) error {
	cluster := d.config.Cluster
	if cluster == nil {
		return nil
	}
	view, bound, node := d.view(), hello.GetCluster(), hello.GetNode()
	remedy := moveRemedy
	switch {
	case bound == nil:
		if len(hello.GetRunning()) == 0 || view.Node(node.GetName()) != nil {
			return nil
		}
	case bound.GetId() == "":
		for known := range view.Nodes() { // under any name: the node may have been renamed
			if sameSpool(known, node) {
				return nil
			}
		}
	case bound.GetId() == cluster.ClusterID(), slices.Contains(cluster.RecoveredFrom(), bound.GetId()):
		return nil
	case view.Restores() > 0 && sameSpool(view.Node(node.GetName()), node):
		if view.Restores() > bound.GetRestores() {
			return nil
		}
		remedy = "both were restored from snapshots and may use the same attempt numbers; " +
			"if this cluster replaces the other, restore the snapshot here once more"
	}
	return core.Errorf(core.Denied, "cluster ID mismatch: node %s belongs to cluster %.64s, controller %s to cluster %s: %s",
		node.GetName(), cmp.Or(bound.GetId(), "(ID not recorded)"), d.config.Leader, cluster.ClusterID(), remedy)
}

// sameSpool reports whether a known node, which may be nil, registered from the same spool.
// An agent's boot ID is BOOT/SPOOL.
func sameSpool(known *core.Node, node *wire.RegisterNode) bool {
	spoolID := func(bootID string) string { return bootID[strings.LastIndexByte(bootID, '/')+1:] }
	return known != nil && known.BootID != "" && spoolID(known.BootID) == spoolID(node.GetBootId())
}
