package consensus

import (
	"fmt"
	"slices"
	"time"
)

// RecordPredecessors adds to RecoveredFrom the clusters that this one has replaced by a rebuild. Their controllers leave
// service when they find this one at a member's name and address. A failed write is fatal to the member.
func (m *Member) RecordPredecessors(clusters []string) {
	id := m.server.Identity.Get()
	if !slices.ContainsFunc(clusters, id.IsNewPredecessor) {
		return
	}
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	id = m.server.Identity.Get()
	for _, cluster := range clusters {
		if id.IsNewPredecessor(cluster) {
			id.RecoveredFrom = append(slices.Clip(id.RecoveredFrom), cluster)
		}
	}
	if m.server.Stopping.Load() {
		return
	}
	if err := m.server.Identity.Save(id); err != nil {
		m.server.Failure.Fail(DeathStableStore, fmt.Errorf("write identity: %w", err), time.Now())
		return
	}
	m.cfg.Logger.Info("cluster replaces another", "cluster_id", id.Cluster, "replaced", id.RecoveredFrom)
}

// RecoveredFrom returns the IDs of the clusters that this one has replaced by a recovery or a rebuild, oldest first.
func (m *Member) RecoveredFrom() []string { return slices.Clone(m.server.Identity.Get().RecoveredFrom) }
