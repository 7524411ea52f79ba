package consensus

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// SyncedAt returns a time such that the state machine holds every write that was acknowledged before it, by any leader.
// It is zero until the member has caught up after its start, and stops advancing while the member is cut off.
func (m *Member) SyncedAt() time.Time {
	r := m.server.Raft.Load()
	if r == nil {
		return time.Time{}
	}
	return m.freshness.Advance(m.progress.Applied(r.CommitIndex()), m.ledQuorumAt(r))
}

// ledQuorumAt returns when a quorum last confirmed this member as its leader, or zero if it does not lead. A leader
// applies each write before it acknowledges it.
func (m *Member) ledQuorumAt(r *raft.Raft) time.Time {
	if !m.server.Leads(r) {
		return time.Time{}
	}
	var confirmed []time.Time
	self := m.ServerID()
	for _, id := range m.committed.Get().Voters() {
		if id == self {
			confirmed = append(confirmed, time.Now())
		} else {
			confirmed = append(confirmed, m.contacts.Get(id).Asked)
		}
	}
	if len(confirmed) == 0 {
		return time.Time{}
	}
	slices.SortFunc(confirmed, time.Time.Compare)
	return confirmed[(len(confirmed)-1)/2]
}
