package controller

import (
	"context"

	"github.com/rowelhq/rowel/core/internal/chans"
)

// The Raft store's identity has the one record of the clusters that this one replaces. A recovery writes it offline. A
// rebuild arrives through the log, so each replica adds that to its own.

type lineage struct{ *Controller }

// ClusterID implements dispatch.Cluster.
func (l lineage) ClusterID() string { return l.member.ClusterID() }

// RecoveredFrom implements dispatch.Cluster. It includes a rebuild as soon as that is applied.
func (l lineage) RecoveredFrom() []string {
	l.member.RecordPredecessors(l.store.View().Rebuild().Predecessors())
	return l.member.RecoveredFrom()
}

// follow keeps the record current until ctx is done.
func (l lineage) follow(ctx context.Context) error {
	for {
		view := l.store.View()
		l.member.RecordPredecessors(view.Rebuild().Predecessors())
		if !chans.Await(ctx, view.Changed()) {
			return nil
		}
	}
}
