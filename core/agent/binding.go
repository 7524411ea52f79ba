package agent

import (
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// loadBinding returns the cluster of a spool. It marks a new spool as unregistered, and so must be
// called before the spool gets its ID.
func loadBinding(dir *spool.Spool) (*wire.ClusterBinding, error) {
	bound, err := dir.Cluster()
	if err == nil && bound == nil {
		err = dir.MarkUnregistered()
	}
	return bound, err
}

// bind records the cluster that welcomed the node, before any of its orders is carried out.
func (a *Agent) bind(welcome *wire.Welcome) error {
	before := a.cluster.Load()
	after, err := before.After(welcome)
	if err != nil {
		return err
	}
	a.cluster.Store(after)
	if before.GetId() != after.GetId() {
		a.logger.Info("node joined cluster", "cluster_id", after.GetId(), "previous_cluster_id", before.GetId())
	}
	if !a.obstacles.spoolIsLate() {
		a.obstacles.awaitSpool(func() { a.storeBinding(after) })
	}
	return nil
}

// storeBinding returns no error, because a full disk must not cut running jobs off from their cluster. The next welcome
// tries again.
func (a *Agent) storeBinding(binding *wire.ClusterBinding) {
	if stored, err := a.spool.Cluster(); err == nil && proto.Equal(stored, binding) {
		return
	}
	if err := a.spool.SetCluster(binding); err != nil {
		a.logger.Warn("cluster ID not stored", "error", err)
	}
}
