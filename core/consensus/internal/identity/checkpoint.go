package identity

import (
	"fmt"
	"strings"
	"time"
)

// Checkpoint is the digest of a replica's state after a log entry.
type Checkpoint struct {
	Index  uint64 `json:"index"`
	Format uint32 `json:"format,omitempty"`
	Sum    string `json:"sum,omitempty"` // hex; empty in a request for the digest
}

// Differs reports state divergence: the same index and digest format, but different digests.
func (c Checkpoint) Differs(other Checkpoint) bool {
	return c.Index == other.Index && c.Format == other.Format && c.Sum != other.Sum
}

// ShortSum abbreviates the digest for messages.
func (c Checkpoint) ShortSum() string { return c.Sum[:min(len(c.Sum), 16)] }

// Quarantine marks a store whose state diverged from the majority's. It is part of the identity record, so every
// copy of the store has it.
type Quarantine struct {
	Local    Checkpoint `json:"mine"`
	Majority Checkpoint `json:"theirs"`
	Holders  []string   `json:"holders"` // IDs of the servers that reported Majority
	At       time.Time  `json:"at"`
}

// String describes the divergence.
func (q Quarantine) String() string {
	var names []string
	for _, id := range q.Holders {
		names = append(names, NameOf(id))
	}
	return fmt.Sprintf("the state after log entry %d was %s here and %s on %s",
		q.Local.Index, q.Local.ShortSum(), q.Majority.ShortSum(), strings.Join(names, " and "))
}
