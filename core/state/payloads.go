package state

import (
	"crypto/sha256"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/delta"
)

// storedPayload is what jobs run, with the number of elements that may still need it. One
// in the store is never changed: a change replaces it.
type storedPayload struct {
	job        core.JobID // the PayloadID of the jobs that run it
	unfinished uint32     // 0 only if it is retired
	bytes      uint32     // core.Payload.Size
	retired    int64      // when its last job ended, in Unix nanoseconds; 0 while any is unfinished
	fields     [payloadFields]delta.Text
	hash       [sha256.Size]byte // of the encoded wire.Payload; see payloadHasher
}

func newPayloadTable() index[core.JobID, storedPayload] {
	return newIndex[core.JobID, storedPayload](func(a, b core.JobID) bool { return a < b })
}

// payload returns what a job runs, to read, or nil.
func (e *entry) payload(id core.JobID) *storedPayload {
	if payload, ok := e.payloads.records[id]; ok {
		return payload
	}
	return e.tables.payloads.get(id)
}

// payloadOwner returns the user who submitted a payload.
func (t jobTable) payloadOwner(id core.JobID) delta.Owner {
	job := t.ids.get(id)
	if job == nil { // an array's own record may be forgotten before its elements
		for job = range t.ofArray(id) {
			break
		}
	}
	if job == nil {
		return delta.Owner{}
	}
	return ownerOf(job.Spec)
}

func ownerOf(spec *core.JobSpec) delta.Owner { return delta.Owner{User: spec.User, UID: spec.UID} }

// Queued returns the number of unfinished jobs, counting each array element, and the bytes of their scripts,
// arguments and environments as submitted, counting each array once.
func (v *View) Queued() (jobs, bytes uint64) {
	for state, count := range v.counts {
		if !core.JobState(state).Terminal() {
			jobs += count
		}
	}
	return jobs, v.queuedBytes
}
