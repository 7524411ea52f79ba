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
	end := len(s.Refs)
	if done.Next != nil {
		end = int(done.Next.Ref)
	}
	for i := int(s.From.Ref); i < end; i++ { // the references that this command has finished
		ref := s.Refs[i]
		if !q.IsSkipped(ref.ID) || core.KindOf(done.Errors[i]) == core.Denied {
			continue
		}
		indices := s.Elements
		if ref.Index != nil {
			indices = core.FoldIndices([]uint32{*ref.Index})
		}
		changed, err := q.cancelElements(q.Dependencies.External(ref.ID), indices, s, by)
		if done.Changed += changed; changed > 0 || err != nil {
			done.Errors[i] = err
		}
	}
	if len(s.Refs) > 0 || !q.ImportLease.Cancels || done.Next != nil {
		return
	}
	for _, x := range slices.Collect(db.UnfinishedExternal(q.Txn)) {
		changed, _ := q.cancelElements(x, core.IndexSet{}, s, by) // a filter skips the jobs that are refused
		done.Changed += changed
	}
}

// cancelElements notes the cancellation of some elements of a job, or of all if none is named.
func (q *Queue) cancelElements(x *core.ExternalJob, named core.IndexSet, s *core.JobSelection, by string) (changed uint32, _ error) {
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
		own := job.ArrayPending
		if !job.ArrayMaster() {
			own = core.FoldIndices([]uint32{job.ArrayIndex})
		}
		if !named.Empty() {
			own = own.Intersect(named)
		}
		if passes(job) {
			indices = slices.AppendSeq(indices, own.All())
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
