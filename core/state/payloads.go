package state

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// storedPayload is what jobs run, with the number of elements that may still need it. One
// in the store is never changed: a change replaces it.
type storedPayload struct {
	job        core.JobID // the PayloadID of the jobs that run it
	unfinished uint32     // 0 only if it is retired
	retired    int64      // when its last job ended, in Unix nanoseconds; 0 while any is unfinished
	payload    core.Payload
	hash       [sha256.Size]byte // of the payload
}

func newPayloadTable() index[core.JobID, storedPayload] {
	return newIndex[core.JobID, storedPayload](func(a, b core.JobID) bool { return a < b })
}

// lookedBack is with how many earlier jobs a new one is compared.
const lookedBack = 8

// share gives a new job the memory of an earlier one's spec, script and environment where
// they are equal: who submits in a loop sends them thousands of times. It sees to the payload's hash, too.
func (e *entry) share(job *core.Job, payload *storedPayload) {
	p := &payload.payload
	spec, script, environment, hashed := false, len(p.Script) == 0, len(p.Environment) == 0, false
	for id := job.ID - 1; id > 0 && id+lookedBack >= job.ID && !(spec && script && environment); id-- {
		if earlier := e.job(id); earlier != nil && !spec && earlier.Spec.From() == job.Spec.From() {
			if job.Spec.Origin = earlier.Spec.Origin; *earlier.Spec == *job.Spec {
				job.Spec, spec = earlier.Spec, true
			}
		}
		earlier := e.payload(id)
		if earlier == nil {
			continue
		}
		if !script && bytes.Equal(earlier.payload.Script, p.Script) {
			p.Script, script = earlier.payload.Script, true
		}
		if !environment && slices.Equal(earlier.payload.Environment, p.Environment) {
			p.Environment, environment = earlier.payload.Environment, true
		}
		if !hashed && samePayload(&earlier.payload, p) {
			payload.hash, hashed = earlier.hash, true
		}
	}
	if !hashed {
		payload.hash = e.hasher.payload(p)
	}
}

func samePayload(a, b *core.Payload) bool {
	return bytes.Equal(a.Script, b.Script) && slices.Equal(a.Argv, b.Argv) && slices.Equal(a.Environment, b.Environment)
}

// payload returns what a job runs, to read, or nil.
func (e *entry) payload(id core.JobID) *storedPayload {
	if payload, ok := e.payloads.records[id]; ok {
		return payload
	}
	return e.tables.payloads.get(id)
}
