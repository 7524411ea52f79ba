package queue

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// expireExternal frees what the other system's jobs hold. Their states stay: silence is no evidence of an end.
func (q *Queue) expireExternal() {
	q.ImportLease = core.ImportLease{}
	for _, known := range slices.Collect(db.UnfinishedExternal(q.Txn)) {
		if q.Step(); len(known.Usage) > 0 {
			x := *known
			x.Usage = nil
			q.putExternal(x)
		}
	}
}

// cancelExternal extends a cancellation to the jobs that the other system has. The import passes it on.
func (q *Queue) cancelExternal(s *core.JobSelection, by string, done *core.Controlled) {
	for i, ref := range s.Refs {
		if !q.IsSkipped(ref.ID) || core.KindOf(done.Errors[i]) == core.Denied {
			continue
		}
		changed, err := q.cancelElements(q.Dependencies.External(ref.ID), ref.Index, s, by)
		if done.Changed += changed; changed > 0 || err != nil {
			done.Errors[i] = err
		}
	}
	if len(s.Refs) > 0 || !q.ImportLease.Cancels {
		return
	}
	for _, x := range slices.Collect(db.UnfinishedExternal(q.Txn)) {
		changed, _ := q.cancelElements(x, nil, s, by) // a filter skips the jobs that are refused
		done.Changed += changed
	}
}

// cancelElements notes the cancellation of one element of a job, or of all if index is nil.
func (q *Queue) cancelElements(x *core.ExternalJob, index *uint32, s *core.JobSelection, by string) (changed uint32, _ error) {
	q.Step()
	records, passes := db.ExternalRecords(x), Matcher(&s.Filter)
	if len(records) == 0 {
		if x.Request.User != "" && x.Unfinished() { // the lease has expired
			return 0, core.Refuse(core.Conflict, "external_cancel_unserved", x.ID.String())
		}
		return 0, nil
	}
	var indices []uint32
	for _, job := range records {
		own := append(slices.Collect(job.ArrayPending.All()), job.ArrayIndex)
		if job.ArrayMaster() {
			own = own[:len(own)-1]
		}
		if passes(job) {
			indices = append(indices, slices.DeleteFunc(own, func(i uint32) bool { return index != nil && i != *index })...)
		}
	}
	if len(indices) == 0 {
		return 0, nil
	}
	if err := Owned(q.Rules, q.Level, s, by, records[0]); err != nil {
		return 0, err
	}
	if !q.ImportLease.Cancels {
		return 0, core.Refuse(core.Conflict, "external_cancel_unserved", x.ID.String())
	}
	cancelled := *x
	cancelled.Cancelled = db.Union(x.Cancelled, db.IndexSetOf(indices))
	q.Dependencies.PutExternal(cancelled)
	return uint32(len(indices)), nil
}
