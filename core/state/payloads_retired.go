package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// A payload is retired when its last job ends. It stays, so that the job can be requeued and the history can store it,
// until the job's record is forgotten or newer payloads need the space.
const (
	maxRetiredBytes = 32 << 20 // part of the feature level: replicas must drop the same payloads
	payloadOverhead = 256      // bytes that a payload counts for beyond its contents
)

func (p *storedPayload) retiredKey() pair { return pair{uint64(p.retired), uint64(p.job)} }

func (p *storedPayload) size() int { return int(p.bytes) + payloadOverhead }

// discarded reports whether a staged payload is about to be removed.
func (p *storedPayload) discarded() bool { return p.unfinished == 0 && p.retired == 0 }

// editPayload returns the entry's own copy of a payload, or nil if there is none.
func (e *entry) editPayload(id core.JobID) *storedPayload {
	if staged, ok := e.payloads.records[id]; ok {
		return staged
	}
	known := e.tables.payloads.get(id)
	if known == nil {
		return nil
	}
	payload := *known
	return e.payloads.put(id, &payload)
}

// finish notes that a record has ended, and retires or discards its payload if no other job needs it.
func (e *entry) finish(job *core.Job) {
	stored := e.editPayload(job.PayloadID())
	if stored == nil || stored.unfinished < elements(job) {
		e.breaks("payload %d does not count job %d, which just ended", job.PayloadID(), job.ID)
		return
	}
	stored.unfinished -= elements(job)
	rules := &e.rules.Spec().Jobs
	needed := !job.Spec.NoRequeue || rules.StoreScripts || rules.StoreEnvironments
	if stored.unfinished == 0 && e.has(feature.RetiredPayloads) && !job.Interactive && needed {
		stored.retired = unixNano(e.at)
	}
}

// storePayload writes a staged payload to the tables.
func (e *entry) storePayload(p *storedPayload) {
	if p.discarded() {
		e.removePayload(p.job)
		return
	}
	before := e.tables.payloads.set(p.job, p)
	e.unlistPayload(e.tables, before)
	e.listPayload(e.tables, p)
	e.wrote(record(before), p)
}

func (e *entry) removePayload(id core.JobID) {
	before := e.tables.payloads.remove(id)
	e.unlistPayload(e.tables, before)
	e.wrote(record(before), nil)
}

// listPayload counts a payload as queued or as retired.
func (h *head) listPayload(t tables, p *storedPayload) {
	if p.retired == 0 {
		h.queuedBytes += uint64(p.bytes)
		return
	}
	t.retired.set(p.retiredKey(), p)
	h.retiredBytes += p.size()
}

// unlistPayload undoes listPayload, unless p is nil.
func (h *head) unlistPayload(t tables, p *storedPayload) {
	switch {
	case p == nil:
	case p.retired == 0:
		h.queuedBytes -= uint64(p.bytes)
	default:
		t.retired.remove(p.retiredKey())
		h.retiredBytes -= p.size()
	}
}

// trimRetired drops the oldest retired payloads until the rest fit the limit. Nothing may be staged.
func (e *entry) trimRetired() {
	for e.retiredBytes > maxRetiredBytes {
		var oldest *storedPayload
		for oldest = range records(e.tables.retired) {
			break
		}
		e.removePayload(oldest.job)
	}
}

// forgetPayload drops the payload of a forgotten record, unless other elements of its array remain. Nothing may be
// staged.
func (e *entry) forgetPayload(job *core.Job) {
	if job.ArrayID != 0 {
		for range e.tables.jobs.ofArray(job.ArrayID) {
			return
		}
	}
	e.removePayload(job.PayloadID())
}
