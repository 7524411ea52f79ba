package consensus

import (
	"fmt"
	"strings"
	"time"
)

// checkpoint is what one replica's state is right after an entry. Two of the same index
// and format that differ are of replicas that differ.
type checkpoint struct {
	Index  uint64 `json:"index"`
	Format uint32 `json:"format,omitempty"`
	Sum    string `json:"sum,omitempty"` // in hex; "" asks for it
}

// differs reports whether the two are of replicas that differ.
func (c checkpoint) differs(other checkpoint) bool {
	return c.Index == other.Index && c.Format == other.Format && c.Sum != other.Sum
}

// short is the sum for a sentence.
func (c checkpoint) short() string { return c.Sum[:min(len(c.Sum), 16)] }

// quarantine is the mark in a store that was set aside. It is in the file with the log, so
// that no copy of that is without it.
type quarantine struct {
	Mine    checkpoint `json:"mine"`
	Theirs  checkpoint `json:"theirs"`
	Holders []string   `json:"holders"` // server IDs of those whose state was Theirs
	At      time.Time  `json:"at"`
}

// String says what was found.
func (q quarantine) String() string {
	var names []string
	for _, id := range q.Holders {
		names = append(names, nameOf(id))
	}
	return fmt.Sprintf("the state after log entry %d was %s here and %s on %s",
		q.Mine.Index, q.Mine.short(), q.Theirs.short(), strings.Join(names, " and "))
}
