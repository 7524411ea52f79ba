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
	hash       [sha256.Size]byte // of the encoded wire.Payload
}

func newPayloadTable() index[core.JobID, storedPayload] {
	return newIndex[core.JobID, storedPayload](func(a, b core.JobID) bool { return a < b })
}

// lookedBack is with how many earlier jobs a new one is compared.
const lookedBack = 8

// shareSpec gives a new job the memory of an earlier one's spec if they are equal, as they are when a loop submits.
func (e *entry) shareSpec(job *core.Job) {
	hasTerms := job.Spec.Terms != nil // of its own
	for id := job.ID - 1; id > 0 && id+lookedBack >= job.ID; id-- {
		earlier := e.job(id)
		if earlier == nil {
			continue
		}
		hasTerms = hasTerms && !shareTerms(job.Spec, earlier.Spec.Terms)
		if earlier.Spec.From() == job.Spec.From() {
			if job.Spec.Origin = earlier.Spec.Origin; *earlier.Spec == *job.Spec {
				job.Spec = earlier.Spec
				return
			}
		}
	}
}

// shareTerms gives a spec the memory of equal terms. A partition's rules give most jobs the same few.
func shareTerms(spec *core.JobSpec, other *core.Terms) (shared bool) {
	if shared = other != nil && spec.Terms.Equal(other); shared {
		spec.Terms = other
	}
	return shared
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
