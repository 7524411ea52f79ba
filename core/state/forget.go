package state

import "github.com/rowelhq/rowel/core"

// forget drops what is over for long enough and safe in history, and the request keys
// whose clients have stopped repeating, and uploads that came to nothing. It looks only at what is old enough.
func (e *entry) forget(c core.Forget) core.Forgotten {
	e.flush()
	e.settleDependencies() // on what is about to be forgotten
	e.expireUploads()
	e.forgetBills()
	var forgotten core.Forgotten
	for _, job := range e.tables.jobs.endedBefore(c.EndedBefore) {
		if job.ModifyIndex <= c.HistoryIndex {
			e.forgetJob(job)
			forgotten.Jobs++
		}
	}
	e.forgetAttempts(c.EndedBefore, c.HistoryIndex)
	e.forgetSteps(c.EndedBefore, c.HistoryIndex)
	for _, request := range e.tables.requests.before(c.EndedBefore) {
		e.tables.requests.remove(request)
		e.wrote(request, nil)
		forgotten.Requests++
	}
	return forgotten
}
