package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// Cluster identifies the cluster that this controller is a member of.
type Cluster interface {
	ClusterID() string
	// RecoveredFrom returns the IDs of the clusters that this one has replaced by a recovery or a rebuild.
	RecoveredFrom() []string
}

const moveRemedy = `correct agent.controllers or bring back the cluster's data; ` +
	`to move the node to this cluster, see "rowel agent --reset" in docs/nodes.md`

const replacedRemedy = `stop these controllers and move their data directories away. If that was a drill, see ` +
	`"rowel agent --reset" in docs/nodes.md`

// binding returns what an accepted agent stores about this cluster.
func (d *Dispatch) binding() *wire.ClusterBinding {
	if d.config.Cluster == nil {
		return nil
	}
	view := d.view()
	return &wire.ClusterBinding{
		Id: d.config.Cluster.ClusterID(), Restores: view.Restores(), FeatureLevel: view.Level(), Replaces: d.config.Cluster.RecoveredFrom(),
	}
}

// isOfSuccessor reports whether an agent says that its cluster has replaced this one. That may be a drill, or a lie.
func (d *Dispatch) isOfSuccessor(hello *wire.AgentHello) bool {
	return slices.Contains(hello.GetCluster().GetReplaces(), d.config.Cluster.ClusterID())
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
	remedy, isOfPredecessor := moveRemedy, slices.Contains(cluster.RecoveredFrom(), bound.GetId())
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
	case bound.GetId() == cluster.ClusterID(), isOfPredecessor && bound.GetId() != view.Rebuild().ClusterID:
		return nil
	case isOfPredecessor, descendsFrom(bound, view.Rebuild().ClusterID), view.Restores() > 0 && sameSpool(view.Node(node.GetName()), node):
		if view.Restores() > bound.GetRestores() {
			return nil
		}
		remedy = "both were restored from snapshots and may use the same attempt numbers; " +
			"if this cluster replaces the other, restore the snapshot here once more"
	}
	if d.isOfSuccessor(hello) {
		remedy = "the node's cluster has replaced this one, so " + replacedRemedy
	}
	return core.Errorf(core.Denied, "cluster ID mismatch: node %s belongs to cluster %.64s, controller %s to cluster %s: %s",
		node.GetName(), cmp.Or(bound.GetId(), "(ID not recorded)"), d.config.Leader, cluster.ClusterID(), remedy)
}

// descendsFrom reports whether a node's cluster has replaced another. A backup of that one is then of the node's past too.
func descendsFrom(bound *wire.ClusterBinding, id string) bool {
	return id != "" && slices.Contains(bound.GetReplaces(), id)
}

// missedRebuild returns the rebuild whose backup may lack the jobs of an accepted node. The node belongs to the cluster that
// was saved in it, or to one that has replaced that and is lost too.
func (d *Dispatch) missedRebuild(bound *wire.ClusterBinding) (_ core.Rebuild, found bool) {
	cluster, latest := d.config.Cluster, d.view().Rebuild()
	if cluster == nil || latest.ClusterID == "" || bound.GetId() == "" {
		return core.Rebuild{}, false
	}
	isOwn := bound.GetId() == cluster.ClusterID() || slices.Contains(cluster.RecoveredFrom(), bound.GetId())
	for rebuild := range latest.All() {
		if bound.GetId() == rebuild.ClusterID || (!isOwn && descendsFrom(bound, rebuild.ClusterID)) {
			return rebuild, true
		}
	}
	return latest, !isOwn
}

// sameSpool reports whether a known node, which may be nil, registered from the same spool.
// An agent's boot ID is BOOT/SPOOL.
func sameSpool(known *core.Node, node *wire.RegisterNode) bool {
	spoolID := func(bootID string) string { return bootID[strings.LastIndexByte(bootID, '/')+1:] }
	return known != nil && known.BootID != "" && spoolID(known.BootID) == spoolID(node.GetBootId())
}

const (
	refusalLife     = 2 * time.Minute // agents retry more often
	maxRefusedNodes = 10_000
)

// refusedNodes remembers the nodes that checkCluster has refused lately.
type refusedNodes struct {
	mu sync.Mutex
	at map[string]time.Time // guarded by mu
}

func (r *refusedNodes) note(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.at[node]; known || len(r.at) < maxRefusedNodes {
		lazymap.Set(&r.at, node, time.Now())
	}
}

func (r *refusedNodes) forget(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.at, node)
}

func (r *refusedNodes) names() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.at, func(_ string, at time.Time) bool { return time.Since(at) > refusalLife })
	return slices.SortedFunc(maps.Keys(r.at), core.CompareHosts)
}

// Warnings names the nodes that the leader refuses because they belong to another cluster.
func (d *Dispatch) Warnings() []string {
	t := d.current()
	if t == nil {
		return nil
	}
	var warnings []string
	if names := t.successorsNodes.names(); len(names) > 0 {
		warnings = append(warnings, fmt.Sprintf("cluster ID mismatch: the agents of %.1000s say that another cluster has replaced "+
			"this one. If so, %s", core.FoldHosts(names), replacedRemedy))
	}
	if names := t.refusedNodes.names(); len(names) > 0 {
		warnings = append(warnings, fmt.Sprintf("cluster ID mismatch: the agents of %.1000s are refused. If this cluster replaces a "+
			"lost one, restore its backup with --foreign, or repeat that restore; otherwise see docs/nodes.md", core.FoldHosts(names)))
	}
	return warnings
}
