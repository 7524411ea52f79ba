package queue

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Forget drops what is over for long enough and safe in history, and the request keys
// whose clients have stopped repeating, and uploads that came to nothing. It looks only at what is old enough.
// The caller has flushed, and has told the dependents what the entry has done so far.
func (q *Queue) Forget(c core.Forget) (forgotten core.Forgotten) {
	q.Plugins.ExpireUploads()
	q.Usage.ForgetBills()
	at := c.From
	if q.Has(feature.Backlog) {
		forgotten.Jobs = q.forgetJobs(&c, &at)
	} else {
		forgotten = q.forgetJobsAtOnce(&c)
	}
	attempts := q.forgetAttempts(c.EndedBefore, c.HistoryIndex)
	q.Jobs.ForgetSteps(c.EndedBefore, c.HistoryIndex)
	q.Receipts.Expire()
	keysBefore := c.EndedBefore
	if oldest := q.At.Add(-core.IdempotencyKeyLife); q.Has(feature.Receipts) && oldest.Before(keysBefore) {
		keysBefore = oldest
	}
	for _, request := range q.Tables.Requests.Before(keysBefore, 1+q.Room()/db.CheckCost) {
		q.Spend(db.CheckCost)
		q.Tables.Requests.Remove(request)
		q.Rehash(request, nil)
		forgotten.Requests++
	}
	hasAdvanced := at != c.From || attempts+forgotten.Requests > 0
	if hasAdvanced && q.Exhausted() {
		forgotten.Next = &at
	}
	return forgotten
}

// forgetJobs drops the records that are due from a position on, which it advances, and returns their number.
func (q *Queue) forgetJobs(c *core.Forget, at *core.ForgetCursor) (n int) {
	isDue := func(job *core.Job) bool {
		isOld := job.State.Terminal() && job.EndedAt.Before(c.EndedBefore) && job.ModifyIndex <= c.HistoryIndex
		return isOld && !q.Dependencies.IsAwaited(job)
	}
	var lastFailures []*core.Job
	for first := true; first || !q.Exhausted(); first = false {
		job := q.Tables.Jobs.FirstEnded(*at)
		if job == nil || !job.EndedAt.Before(c.EndedBefore) {
			break
		}
		*at = core.ForgetCursor{EndedAt: job.EndedAt, Job: job.ID + 1}
		together := q.Components(job) // each finds the others by ID
		if together == nil {
			together = []*core.Job{job}
		}
		q.Spend(db.CheckCost * len(together))
		switch {
		case slices.ContainsFunc(together, func(job *core.Job) bool { return !isDue(job) }):
		case q.isLastFailure(job):
			lastFailures = append(lastFailures, job)
		default:
			for _, job := range together {
				q.ForgetJob(job)
				n++
			}
		}
	}
	for _, job := range lastFailures {
		if q.passOnFailure(job) {
			q.ForgetJob(job)
			n++
		}
	}
	return n
}

// isLastFailure reports whether a record is the only sign that an element of its array has failed.
func (q *Queue) isLastFailure(job *core.Job) bool {
	return job.ArrayID != 0 && db.ShowsFailure(job) && q.Tables.Jobs.Array(job.ArrayID).Failed == 1
}

// passOnFailure reports whether such a record can go: it is its array's last, or an unfinished one now shows the failure.
func (q *Queue) passOnFailure(job *core.Job) bool {
	summary := q.Tables.Jobs.Array(job.ArrayID)
	if summary.Ended == summary.Records {
		return summary.Records == 1
	}
	for other := range q.Tables.Jobs.OfArray(job.ArrayID) {
		q.Spend(db.ReadCost)
		if !other.State.Terminal() {
			q.EditJob(other.ID).ArrayFailed = true
			break
		}
	}
	q.Flush()
	return true
}

// forgetAttempts drops the attempts that ended earlier than at and are in the history, and returns their number.
func (q *Queue) forgetAttempts(at time.Time, historyIndex uint64) int {
	var old []*db.Attempt
	for ended := range db.Records(q.Tables.Attempts) {
		if ended.ModifyIndex > historyIndex || !ended.EndedAt.Before(at) || (len(old) > 0 && q.Exhausted()) {
			break
		}
		if !q.Jobs.AwaitsResult(&ended.Job) {
			q.Spend(db.RecordCost * db.Weight(&ended.Job) / 2)
			old = append(old, ended)
		}
	}
	for _, ended := range old {
		q.Tables.Attempts.Remove(db.AttemptKey(&ended.Job))
		q.Rehash(ended, nil)
	}
	return len(old)
}
