package identity

import (
	"fmt"
	"strings"
	"time"
)

// checkpoint is what one replica's state is right after an entry. Two of the same index
// and format that differ are of replicas that differ.
type Checkpoint struct {
	Index  uint64 `json:"index"`
	Format uint32 `json:"format,omitempty"`
	Sum    string `json:"sum,omitempty"` // in hex; "" asks for it
}

// differs reports whether the two are of replicas that differ.
func (c Checkpoint) Differs(other Checkpoint) bool {
	return c.Index == other.Index && c.Format == other.Format && c.Sum != other.Sum
}

// short is the sum for a sentence.
func (c Checkpoint) ShortSum() string { return c.Sum[:min(len(c.Sum), 16)] }

// quarantine is the mark in a store that was set aside. It is in the file with the log, so
// that no copy of that is without it.
type Quarantine struct {
	Local    Checkpoint `json:"mine"`
	Majority Checkpoint `json:"theirs"`
	Holders  []string   `json:"holders"` // server IDs of those whose state was Theirs
	At       time.Time  `json:"at"`
}

// String says what was found.
func (q Quarantine) String() string {
	var names []string
	for _, id := range q.Holders {
		names = append(names, NameOf(id))
	}
	return fmt.Sprintf("the state after log entry %d was %s here and %s on %s",
		q.Local.Index, q.Local.ShortSum(), q.Majority.ShortSum(), strings.Join(names, " and "))
}
