package mail

import (
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// unsentAtStart returns the news that is later than the recorded progress. A change of the settings restarts
// all followers before the leader, so none of them has seen how the leader's backlog arose.
func unsentAtStart(view *state.View) (all []news) {
	sent := view.MailProgress()
	if sent.Index == 0 {
		return nil
	}
	isUnsent := func(at time.Time) bool { return at.After(sent.Until) && view.Time().Sub(at) < staleAfter }
	for attempt := range view.AttemptsEndedSince(sent.Index) {
		if isByElement(attempt) && isUnsent(attempt.EndedAt) {
			all = append(all, ofEndedAttempt(attempt, isUnsent)...)
		}
	}
	arrays := map[core.JobID]bool{}
	for job := range view.JobsModifiedSince(sent.Index) {
		switch {
		case job.Spec.On().MailOn == "":
		case isByElement(job):
			all = append(all, ofJob(earlierRecord(job, isUnsent), job)...)
		case !arrays[job.ArrayID]:
			arrays[job.ArrayID] = true
			all = append(all, ofProgress(earlierProgress(view, job.ArrayID, isUnsent), progressOf(view, job.ArrayID), job)...)
		}
	}
	return all
}

// isByElement reports whether a job gets its own mail, and not that of its array.
func isByElement(job *core.Job) bool {
	return job.ArrayID == 0 || strings.Contains(job.Spec.On().MailOn, arrayTasks)
}

// ofEndedAttempt returns the news of an attempt whose job was queued again.
func ofEndedAttempt(attempt *core.Job, isUnsent func(time.Time) bool) (all []news) {
	if isUnsent(attempt.StartedAt) && wants(attempt, began) {
		all = append(all, news{event: began, job: attempt})
	}
	hasExited := attempt.State == core.JobCompleted || attempt.State == core.JobFailed
	if how := endOf(attempt); hasExited && wants(attempt, how, ended) {
		all = append(all, news{event: how, job: attempt})
	}
	if wants(attempt, requeued) {
		all = append(all, news{event: requeued, job: attempt})
	}
	return all
}

// earlierRecord returns a job as it was before its unsent start and end, and before a dependency became invalid.
func earlierRecord(job *core.Job, isUnsent func(time.Time) bool) *core.Job {
	was := *job
	if job.State == core.JobPending {
		was.Awaits = nil
	}
	if job.State.Terminal() && isUnsent(job.EndedAt) {
		was.State = core.JobRunning
	}
	if job.Attempt > 0 && job.State != core.JobPending && isUnsent(job.StartedAt) {
		was.State, was.Attempt = core.JobPending, job.Attempt-1
	}
	return &was
}

// earlierProgress is earlierRecord for an array.
func earlierProgress(view *state.View, array core.JobID, isUnsent func(time.Time) bool) progress {
	was := progress{over: true}
	for job := range view.ArrayJobs(array) {
		earlier := earlierRecord(job, isUnsent)
		if earlier.Attempt > 0 {
			was.begun = job
		}
		was.over = was.over && earlier.State.Terminal()
	}
	return was
}
