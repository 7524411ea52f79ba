package db

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Bill is what a payer's jobs have cost. It is written when one of them starts or ends, and says
// by itself what it comes to at any later time, so that nothing has to be done meanwhile.
type Bill struct {
	Payer        cluster.Payer
	cluster.Bill // whose rate follows from the jobs that run, so it is in no snapshot and in no digest
}

func newBillTable() Tree[cluster.Payer, Bill] {
	return newTree[cluster.Payer, Bill](func(a, b cluster.Payer) bool { return a.Compare(b) < 0 })
}

// Eviction names the agent process that was connected when its node was removed. Without it the agent would register
// the node again within seconds.
type Eviction struct{ Node, Agent string }

// Check refuses the registration of the evicted agent process. The eviction may be nil.
func (e *Eviction) Check(c core.RegisterNode) error {
	if e != nil && e.Agent == c.Agent {
		return core.Refuse(core.Conflict, "node_removed", c.Name)
	}
	return nil
}

// PendingDrain is an imported drain of a node that has not registered yet.
type PendingDrain core.Outage

// StoredEntry is one key of a plugin's state. Each is a record, so that a write hashes only what it changes.
type StoredEntry struct {
	Plugin string
	core.StateEntry
}

// StoredSpec is the specification of the cluster, once there is one. One in the store is
// never changed: a change replaces it.
type StoredSpec struct {
	Spec    core.ClusterSpec // normalized, without plugins: their slots say what is active
	Index   uint64
	By      string
	At      time.Time
	Billing bool // what jobs use is billed

	Level  uint32 // see View.SpecLevel
	Denies bool   // only with a level: see cluster.Rules.Denies
}

// An edit leaves the stored specification as it is, and writes one record for each block that it changes. The rules are
// made from both. A replacement stores the whole again, and drops the records of the blocks that it changes.

// StoredEdit is a block as the last command left it. The one with TotalsKey is about all edits.
type StoredEdit struct {
	core.EditedBlock
	Text  []byte // a specification with only this block, or without it
	Index uint64 // of the last edit; only with TotalsKey
	Bytes int64  // about the size of the whole specification; only with TotalsKey
}

type stepBatch struct {
	core.StepBatch
	Previous uint64 // the index of the batch before it; 0: Forget had dropped them all
	At       time.Time
	Size     int
}

// NewStepBatch returns the record of a batch, with its size.
func NewStepBatch(batch core.StepBatch, previous uint64, at time.Time) *stepBatch {
	b := &stepBatch{StepBatch: batch, Previous: previous, At: at}
	for i := range batch.Steps {
		b.Size += batch.Steps[i].Size()
	}
	return b
}

func newStepTable() Tree[uint64, stepBatch] {
	return newTree[uint64, stepBatch](func(a, b uint64) bool { return a < b })
}

// StoredUpload is a module, or a state to restore, on its way. One in the store is never changed: a change
// replaces it.
type StoredUpload struct {
	Name     string
	SHA256   string
	Packed   uint64 // bytes that were announced
	Received uint64
	At       time.Time // of the last piece
	Snapshot bool      // a state
	Feed     bool      // a data feed
}

// Expired reports whether an upload has received nothing for too long.
func (u *StoredUpload) Expired(at time.Time) bool { return at.Sub(u.At) > core.UploadLife }

// StoredPiece is a part of a module's bytes, as they came.
type StoredPiece struct {
	Owner  string
	Offset uint64
	Data   []byte
}
