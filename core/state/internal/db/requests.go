package db

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// StoredRequest is the answer to a submission, kept for repeats of it.
type StoredRequest struct {
	Key        string
	At         int64 // Unix nanoseconds
	Incomplete bool  // its last command has not come

	// Its jobs. There is a request for each sbatch, so the usual single range needs no slice.
	count uint32
	first core.JobID
	later *[]core.IDRange // if other jobs came between its commands
}

// IDs returns the ranges of its jobs.
func (r *StoredRequest) IDs() []core.IDRange {
	if r.count == 0 {
		return nil
	}
	ranges := []core.IDRange{{First: r.first, Last: r.first + core.JobID(r.count) - 1}}
	if r.later != nil {
		ranges = append(ranges, *r.later...)
	}
	return ranges
}

// AddJobs adds at least one job to a request that no table has yet.
func (r *StoredRequest) AddJobs(ids []core.JobID) {
	ranges := AppendIDs(r.IDs(), ids)
	r.first, r.count = ranges[0].First, uint32(ranges[0].Last-ranges[0].First)+1
	if len(ranges) > 1 {
		r.later = new(ranges[1:])
	}
}

// Jobs returns the IDs that the request was given.
func (r *StoredRequest) Jobs() (jobs []core.JobID) {
	for _, ids := range r.IDs() {
		for id := ids.First; id <= ids.Last; id++ {
			jobs = append(jobs, id)
		}
	}
	return jobs
}

// Count returns the number of its jobs.
func (r *StoredRequest) Count() (n uint32) {
	for _, ids := range r.IDs() {
		n += uint32(ids.Last-ids.First) + 1
	}
	return n
}

// AppendIDs adds IDs to ranges, in their order.
func AppendIDs(ranges []core.IDRange, ids []core.JobID) []core.IDRange {
	for _, id := range ids {
		if n := len(ranges); n > 0 && ranges[n-1].Last+1 == id {
			ranges[n-1].Last = id
		} else {
			ranges = append(ranges, core.IDRange{First: id, Last: id})
		}
	}
	return ranges
}

// requestTable is the requests by key, and as they came.
type requestTable struct {
	Keys       Tree[string, StoredRequest]
	Incomplete Tree[core.JobID, StoredRequest] // by the first job
	complete   Tree[core.JobID, StoredRequest] // likewise
}

func newRequestTable() requestTable {
	return requestTable{
		Keys:       newTree[string, StoredRequest](cmp.Less[string]),
		Incomplete: newTree[core.JobID, StoredRequest](cmp.Less[core.JobID]),
		complete:   newTree[core.JobID, StoredRequest](cmp.Less[core.JobID]),
	}
}

func (t requestTable) copied() requestTable {
	return requestTable{Keys: t.Keys.copied(), Incomplete: t.Incomplete.copied(), complete: t.complete.copied()}
}

func (t requestTable) orderOf(r *StoredRequest) Tree[core.JobID, StoredRequest] {
	if r.Incomplete {
		return t.Incomplete
	}
	return t.complete
}

// Put adds a request whose key the table does not have.
func (t requestTable) Put(r *StoredRequest) {
	t.Keys.Set(r.Key, r)
	t.orderOf(r).Set(r.first, r)
}

func (t requestTable) Remove(r *StoredRequest) {
	t.Keys.Remove(r.Key)
	t.orderOf(r).Remove(r.first)
}

// Before returns the complete requests that came earlier than at, up to a number.
func (t requestTable) Before(at time.Time, most int) []*StoredRequest {
	var earlier []*StoredRequest
	for request := range Records(t.complete) {
		if request.At >= UnixNano(at) || len(earlier) == most {
			break
		}
		earlier = append(earlier, request)
	}
	return earlier
}

// IsIncomplete reports whether a job belongs to a request whose last command has not come.
func (t requestTable) IsIncomplete(job *core.Job) bool {
	hasJob := func(ids core.IDRange) bool { return ids.Contains(job.PayloadID()) }
	for request := range Records(t.Incomplete) {
		if slices.ContainsFunc(request.IDs(), hasJob) {
			return true
		}
	}
	return false
}
