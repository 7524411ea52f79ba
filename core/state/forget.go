package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// forget drops what is over for long enough and safe in history, and the request keys
// whose clients have stopped repeating, and uploads that came to nothing. It looks only at what is old enough.
func (e *entry) forget(c core.Forget) core.Forgotten {
	e.flush()
	e.settleDependencies() // on what is about to be forgotten
	e.expireUploads()
	e.forgetBills()
	var forgotten core.Forgotten
	old := e.tables.jobs.endedBefore(c.EndedBefore)
	old = slices.DeleteFunc(old, func(job *core.Job) bool { return job.ModifyIndex > c.HistoryIndex })
	gone, carriers := e.keepOutcomes(withoutPartialJobs(old))
	for _, job := range gone {
		e.forgetJob(job)
		forgotten.Jobs++
	}
	for _, id := range carriers {
		e.editJob(id).ArrayFailed = true
	}
	e.forgetAttempts(c.EndedBefore, c.HistoryIndex)
	e.forgetSteps(c.EndedBefore, c.HistoryIndex)
	e.expireReceipts()
	keysBefore := c.EndedBefore
	if oldest := e.at.Add(-core.IdempotencyKeyLife); e.has(feature.Receipts) && oldest.Before(keysBefore) {
		keysBefore = oldest
	}
	for _, request := range e.tables.requests.before(keysBefore) {
		e.tables.requests.remove(request)
		e.wrote(request, nil)
		forgotten.Requests++
	}
	return forgotten
}
