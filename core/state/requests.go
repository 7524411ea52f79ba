package state

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// storedRequest is the answer to a SubmitJobs, kept for repeats of it. The jobs of one
// have successive IDs.
type storedRequest struct {
	key   string
	first core.JobID
	count uint32 // at least 1
	at    int64  // Unix nanoseconds
}

func (r *storedRequest) jobs() []core.JobID {
	jobs := make([]core.JobID, r.count)
	for i := range jobs {
		jobs[i] = r.first + core.JobID(i)
	}
	return jobs
}

// requestTable is the requests by key, and as they came.
type requestTable struct {
	keys  index[string, storedRequest]
	order index[core.JobID, storedRequest] // by the first job
}

func newRequestTable() requestTable {
	return requestTable{
		keys:  newIndex[string, storedRequest](func(a, b string) bool { return a < b }),
		order: newIndex[core.JobID, storedRequest](func(a, b core.JobID) bool { return a < b }),
	}
}

func (t requestTable) copied() requestTable {
	return requestTable{keys: t.keys.copied(), order: t.order.copied()}
}

func (t requestTable) put(r *storedRequest) {
	t.keys.set(r.key, r)
	t.order.set(r.first, r)
}

func (t requestTable) remove(r *storedRequest) {
	t.keys.remove(r.key)
	t.order.remove(r.first)
}

// before returns the requests that came earlier than at.
func (t requestTable) before(at time.Time) []*storedRequest {
	var earlier []*storedRequest
	for request := range records(t.order) {
		if request.at >= unixNano(at) {
			break
		}
		earlier = append(earlier, request)
	}
	return earlier
}

// SubmittedWith returns the jobs of the submission with an idempotency key, or nil if the state has no such key.
func (v *View) SubmittedWith(key string) []core.JobID {
	if request := v.tables.requests.keys.get(key); request != nil {
		return request.jobs()
	}
	return nil
}
