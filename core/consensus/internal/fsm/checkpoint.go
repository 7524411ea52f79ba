package fsm

import (
	"encoding/hex"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// NewCheckpoint returns the checkpoint of a digest at a log index.
func NewCheckpoint(index uint64, d core.Digest) identity.Checkpoint {
	return identity.Checkpoint{Index: index, Format: d.Format, Sum: hex.EncodeToString(d.Sum[:])}
}

// maxCheckpoints is how many a replica keeps: it may have applied further ones when the leader asks.
const maxCheckpoints = 8

// Checkpoints keeps this replica's newest state digests. Every entry without commands is a checkpoint.
type Checkpoints struct {
	mu      sync.Mutex
	recent  []identity.Checkpoint // guarded by mu; by index
	pending int                   // guarded by mu; entries with commands applied since the last comparison
}

// Applied counts an entry that may have changed the state.
func (c *Checkpoints) Applied() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending++
}

// Record adds a checkpoint.
func (c *Checkpoints) Record(made identity.Checkpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.recent) == maxCheckpoints {
		c.recent = slices.Delete(c.recent, 0, 1)
	}
	c.recent = append(c.recent, made)
}

// Compared subtracts the changes that a comparison covers. Other checkpoints, such as commit probes, are not compared.
func (c *Checkpoints) Compared(changes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = max(0, c.pending-changes)
}

// restored discards the checkpoints of the state that a snapshot has replaced.
func (c *Checkpoints) restored() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending, c.recent = 0, nil
}

// At returns the checkpoint of an index.
func (c *Checkpoints) At(index uint64) (identity.Checkpoint, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.recent, func(known identity.Checkpoint) bool { return known.Index == index })
	if i < 0 {
		return identity.Checkpoint{}, false
	}
	return c.recent[i], true
}

// Last returns the index of the newest checkpoint, 0 for none.
func (c *Checkpoints) Last() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.recent) == 0 {
		return 0
	}
	return c.recent[len(c.recent)-1].Index
}

// Changes returns how many entries were applied with commands since the last comparison.
func (c *Checkpoints) Changes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pending
}
