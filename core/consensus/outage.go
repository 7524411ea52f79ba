package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// PreviousTermEnd returns when an earlier leader last appended a command or probe, by that leader's clock: the
// start of the outage that the current term ended. It reads the log, and returns zero once that entry is compacted.
func (m *Member) PreviousTermEnd() time.Time {
	m.progress.mu.Lock()
	index := m.progress.noopIndex // the first entry of the current term
	m.progress.mu.Unlock()
	for ; index > 1; index-- {
		var entry raft.Log
		if err := m.parts.log.GetLog(index-1, &entry); err != nil {
			break
		}
		if entry.Type == raft.LogCommand {
			return entry.AppendedAt
		}
	}
	return time.Time{}
}
