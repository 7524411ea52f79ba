package db

import (
	"crypto/sha256"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/delta"
)

// StoredPayload is what jobs run, with the number of elements that may still need it. One
// in the store is never changed: a change replaces it.
type StoredPayload struct {
	Job        core.JobID // the PayloadID of the jobs that run it
	Unfinished uint32     // 0 only if it is retired
	bytes      uint32     // core.Payload.Size
	Retired    int64      // when its last job ended, in Unix nanoseconds; 0 while any is unfinished
	fields     [payloadFields]delta.Text
	Hash       [sha256.Size]byte // of the encoded wire.Payload; see payloadHasher
}

func newPayloadTable() Tree[core.JobID, StoredPayload] {
	return newTree[core.JobID, StoredPayload](func(a, b core.JobID) bool { return a < b })
}

// Payload returns what a job runs, to read, or nil.
func (tx *Tx) Payload(id core.JobID) *StoredPayload {
	if payload, ok := tx.payloads.Records[id]; ok {
		return payload
	}
	return tx.Tables.Payloads.Get(id)
}

// PayloadOwner returns the user who submitted a payload.
func (t jobTable) PayloadOwner(id core.JobID) delta.Owner {
	job := t.ByID.Get(id)
	if job == nil { // an array's own record may be forgotten before its elements
		for job = range t.OfArray(id) {
			break
		}
	}
	if job == nil {
		return delta.Owner{}
	}
	return OwnerOf(job.Spec)
}

// OwnerOf returns the user whose payloads may share memory with a job's.
func OwnerOf(spec *core.JobSpec) delta.Owner { return delta.Owner{User: spec.User, UID: spec.UID} }

// AddPayload stages the payload of a record.
func (tx *Tx) AddPayload(job *core.Job, content *core.Payload) *StoredPayload {
	payload := &StoredPayload{Job: job.ID}
	tx.Codec.Hasher.Fast = tx.FastHash
	tx.Codec.Pack(payload, OwnerOf(job.Spec), content)
	return tx.payloads.Put(job.ID, payload)
}

// A payload is retired when its last job ends. It stays, so that the job can be requeued and the history can store it,
// until the job's record is forgotten or newer payloads need the space.
const (
	MaxRetiredBytes = 32 << 20 // part of the feature level: replicas must drop the same payloads
	payloadOverhead = 256      // bytes that a payload counts for beyond its contents
)

func (p *StoredPayload) retiredKey() Pair { return Pair{uint64(p.Retired), uint64(p.Job)} }

// Size returns the bytes that a retired payload counts for.
func (p *StoredPayload) Size() int { return int(p.bytes) + payloadOverhead }

// Discarded reports whether a staged payload is about to be removed.
func (p *StoredPayload) Discarded() bool { return p.Unfinished == 0 && p.Retired == 0 }

// EditPayload returns the entry's own copy of a payload, or nil if there is none.
func (tx *Tx) EditPayload(id core.JobID) *StoredPayload {
	if staged, ok := tx.payloads.Records[id]; ok {
		return staged
	}
	known := tx.Tables.Payloads.Get(id)
	if known == nil {
		return nil
	}
	payload := *known
	return tx.payloads.Put(id, &payload)
}

// ReleasePayload notes that a record has ended, and retires or discards its payload if no other job needs it.
func (tx *Tx) ReleasePayload(job *core.Job) {
	stored := tx.EditPayload(job.PayloadID())
	if stored == nil || stored.Unfinished < Elements(job) {
		tx.Fail("payload %d does not count job %d, which just ended", job.PayloadID(), job.ID)
		return
	}
	stored.Unfinished -= Elements(job)
	rules := &tx.Rules.Spec().Jobs
	needed := !job.Spec.NoRequeue || rules.StoreScripts || rules.StoreEnvironments ||
		tx.Has(feature.FailedScripts) && rules.KeepsScript(job, 0)
	if stored.Unfinished == 0 && tx.Has(feature.RetiredPayloads) && !job.Interactive && needed {
		stored.Retired = UnixNano(tx.At)
	}
}

// storePayload writes a staged payload to the tables.
func (tx *Tx) storePayload(p *StoredPayload) {
	if p.Discarded() {
		tx.removePayload(p.Job)
		return
	}
	before := tx.Tables.Payloads.Set(p.Job, p)
	tx.unlistPayload(tx.Tables, before)
	tx.ListPayload(tx.Tables, p)
	tx.Rehash(OrNil(before), p)
}

func (tx *Tx) removePayload(id core.JobID) {
	before := tx.Tables.Payloads.Remove(id)
	tx.unlistPayload(tx.Tables, before)
	tx.Rehash(OrNil(before), nil)
}

// ListPayload counts a payload as queued or as retired.
func (h *Head) ListPayload(t Tables, p *StoredPayload) {
	if p.Retired == 0 {
		h.QueuedBytes += uint64(p.bytes)
		return
	}
	t.Retired.Set(p.retiredKey(), p)
	h.RetiredBytes += p.Size()
}

// unlistPayload undoes ListPayload, unless p is nil.
func (h *Head) unlistPayload(t Tables, p *StoredPayload) {
	switch {
	case p == nil:
	case p.Retired == 0:
		h.QueuedBytes -= uint64(p.bytes)
	default:
		t.Retired.Remove(p.retiredKey())
		h.RetiredBytes -= p.Size()
	}
}

// TrimRetired drops the oldest retired payloads until the rest fit the limit. It leaves what exceeds a budget of its own
// to the next entries. Nothing may be staged.
func (tx *Tx) TrimRetired() {
	tx.RenewBudget()
	for tx.RetiredBytes > MaxRetiredBytes && !tx.Exhausted() {
		tx.Spend(CheckCost)
		var oldest *StoredPayload
		for oldest = range Records(tx.Tables.Retired) {
			break
		}
		tx.removePayload(oldest.Job)
	}
}

// forgetPayload drops the payload of a forgotten record, unless other elements of its array remain. Nothing may be
// staged.
func (tx *Tx) forgetPayload(job *core.Job) {
	if job.ArrayID != 0 {
		for range tx.Tables.Jobs.OfArray(job.ArrayID) {
			return
		}
	}
	tx.removePayload(job.PayloadID())
}
