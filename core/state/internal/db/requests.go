package db

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// StoredRequest is the answer to a SubmitJobs, kept for repeats of it. The jobs of one
// have successive IDs.
type StoredRequest struct {
	Key   string
	First core.JobID
	Count uint32 // at least 1
	At    int64  // Unix nanoseconds
}

// Jobs returns the IDs that the request was given.
func (r *StoredRequest) Jobs() []core.JobID {
	jobs := make([]core.JobID, r.Count)
	for i := range jobs {
		jobs[i] = r.First + core.JobID(i)
	}
	return jobs
}

// requestTable is the requests by key, and as they came.
type requestTable struct {
	Keys  Tree[string, StoredRequest]
	order Tree[core.JobID, StoredRequest] // by the first job
}

func newRequestTable() requestTable {
	return requestTable{
		Keys:  newTree[string, StoredRequest](func(a, b string) bool { return a < b }),
		order: newTree[core.JobID, StoredRequest](func(a, b core.JobID) bool { return a < b }),
	}
}

func (t requestTable) copied() requestTable {
	return requestTable{Keys: t.Keys.copied(), order: t.order.copied()}
}

func (t requestTable) Put(r *StoredRequest) {
	t.Keys.Set(r.Key, r)
	t.order.Set(r.First, r)
}

func (t requestTable) Remove(r *StoredRequest) {
	t.Keys.Remove(r.Key)
	t.order.Remove(r.First)
}

// Before returns the requests that came earlier than at, up to a number.
func (t requestTable) Before(at time.Time, most int) []*StoredRequest {
	var earlier []*StoredRequest
	for request := range Records(t.order) {
		if request.At >= UnixNano(at) || len(earlier) == most {
			break
		}
		earlier = append(earlier, request)
	}
	return earlier
}
