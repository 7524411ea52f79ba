package consensus

import (
	"encoding/hex"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

func newCheckpoint(index uint64, d core.Digest) identity.Checkpoint {
	return identity.Checkpoint{Index: index, Format: d.Format, Sum: hex.EncodeToString(d.Sum[:])}
}

// maxCheckpoints is how many a replica remembers: it may have gone on by the time the
// leader asks.
const maxCheckpoints = 8

// checkpoints keeps this replica's newest checkpoints. Every entry without commands is
// one: all replicas note there what their state is.
type checkpoints struct {
	mu      sync.Mutex
	recent  []identity.Checkpoint // guarded by mu; by index
	pending int                   // guarded by mu; entries with commands applied since the last comparison
}

// applied notes an entry that may have changed the state.
func (c *checkpoints) applied() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending++
}

// note adds a checkpoint.
func (c *checkpoints) note(made identity.Checkpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.recent) == maxCheckpoints {
		c.recent = slices.Delete(c.recent, 0, 1)
	}
	c.recent = append(c.recent, made)
}

// compared subtracts the changes that a comparison covers. Other checkpoints, such as commit probes, are not compared.
func (c *checkpoints) compared(changes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = max(0, c.pending-changes)
}

// restored forgets all: they are of another state than the one a snapshot brought.
func (c *checkpoints) restored() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending, c.recent = 0, nil
}

// at returns the checkpoint of an index.
func (c *checkpoints) at(index uint64) (identity.Checkpoint, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.recent, func(known identity.Checkpoint) bool { return known.Index == index })
	if i < 0 {
		return identity.Checkpoint{}, false
	}
	return c.recent[i], true
}

// last returns the index of the newest checkpoint, 0 for none.
func (c *checkpoints) last() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.recent) == 0 {
		return 0
	}
	return c.recent[len(c.recent)-1].Index
}

// changes returns how many entries were applied with commands since the last comparison.
func (c *checkpoints) changes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pending
}
