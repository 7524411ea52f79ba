package consensus

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/reach"
)

// storage returns what this member reports of its own storage.
func (m *Member) storage() reach.Report {
	return reach.Report{LowSpace: m.cfg.Short(), NoHistory: m.cfg.HistoryFails()}
}

// CanMakeRoom reports whether this leader knows of a voter to which MakeRoom would hand over. It reads memory only.
func (m *Member) CanMakeRoom() bool {
	r := m.server.Raft.Load()
	if r == nil {
		return false
	}
	matrix, own := m.paths.matrix(raftstate.Latest(r)), m.storage().StorageFault()
	return slices.ContainsFunc(matrix.Voters, func(id string) bool {
		report, known := matrix.Reports[id]
		return id != m.ServerID() && known && !report.Legacy && report.StorageFault() < own && report.Stranded == 0 &&
			!matrix.CutOff(id) && m.contacts.IsAnswering(id) && m.contacts.Lag(r, id) <= raftstate.MaxLag
	})
}

// MakeRoom hands leadership to a voter whose storage is in better order: see Config.Short and Config.HistoryFails.
// Conflict: there is none.
func (m *Member) MakeRoom(ctx context.Context) error {
	r := m.server.Raft.Load()
	if r == nil {
		return m.server.NotLeader()
	}
	var addresses []string
	for _, server := range raftstate.Latest(r).Servers {
		addresses = append(addresses, raftstate.AddressOf(server))
	}
	reason := core.Errorf(core.Conflict, "no other controller has enough free disk space")
	matrix, own := m.paths.matrix(raftstate.Latest(r)), m.storage()
	others := slices.DeleteFunc(m.client.Survey(addresses), func(other local.Answer) bool {
		report := matrix.Reports[other.ServerID]
		return other.Err != nil || other.Short || other.Cluster != m.ClusterID() || report.Stranded > 0 || report.NoHistory && !own.LowSpace
	})
	slices.SortStableFunc(others, func(a, b local.Answer) int { return matrix.CompareStorage(a.ServerID, b.ServerID) })
	for _, other := range others {
		if reason = m.TransferLeadership(ctx, other.ServerID); reason == nil {
			return nil
		}
	}
	return reason
}

// outranks reports whether this voter should lead instead of a candidate whose storage is in worse order. It does so
// only if its own log is as long, and for a limited time after a leader was last heard: any leader is better than none.
func (m *Member) outranks(r *raft.Raft, candidate *raft.RequestPreVoteRequest, heard time.Time) bool {
	matrix := m.paths.matrix(raftstate.Latest(r))
	return matrix.CompareStorage(m.ServerID(), string(candidate.ID)) < 0 && r.LastIndex() >= candidate.LastLogIndex &&
		slices.Contains(matrix.Voters, m.ServerID()) && !matrix.CutOff(m.ServerID()) &&
		time.Since(heard) < m.cfg.Timing.unreachable()
}
