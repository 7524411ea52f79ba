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
	g := gap{sent: sent, now: view.Time()}
	for attempt := range view.AttemptsEndedSince(sent.Index) {
		if isByElement(attempt) && g.isFresh(attempt.EndedAt) {
			all = append(all, g.ofEndedAttempt(attempt)...)
		}
	}
	arrays := map[core.JobID]bool{}
	for job := range view.JobsModifiedSince(sent.Index) {
		switch {
		case job.Spec.On().MailOn == "":
		case isByElement(job):
			all = append(all, ofJob(g.earlierRecord(job), job)...)
		case !arrays[job.ArrayID]:
			arrays[job.ArrayID] = true
			all = append(all, ofProgress(g.earlierProgress(view, job.ArrayID), progressOf(view, job.ArrayID), job)...)
		}
	}
	return all
}

// gap is the time whose mail is unsent.
type gap struct {
	sent core.RecordMail
	now  time.Time
}

func (g gap) isFresh(at time.Time) bool { return g.now.Sub(at) < staleAfter }

func (g gap) hasStart(job *core.Job) bool {
	return job.StartedAt.After(g.sent.Until) && g.isFresh(job.StartedAt)
}

// hasEnd goes by the index, because an end can be dated before the entry that records it.
func (g gap) hasEnd(job *core.Job) bool {
	return job.State.Terminal() && job.ModifyIndex > g.sent.Index && g.isFresh(job.EndedAt)
}

// isByElement reports whether a job gets its own mail, and not that of its array.
func isByElement(job *core.Job) bool {
	return job.ArrayID == 0 || strings.Contains(job.Spec.On().MailOn, arrayTasks)
}

// ofEndedAttempt returns the news of an attempt whose job was queued again.
func (g gap) ofEndedAttempt(attempt *core.Job) (all []news) {
	if g.hasStart(attempt) && wants(attempt, began) {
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
func (g gap) earlierRecord(job *core.Job) *core.Job {
	was := *job
	if job.State == core.JobPending {
		was.Awaits = nil
	}
	if g.hasEnd(job) {
		was.State = core.JobRunning
	}
	if job.Attempt > 0 && job.State != core.JobPending && g.hasStart(job) {
		was.State, was.Attempt = core.JobPending, job.Attempt-1
	}
	return &was
}

// earlierProgress is earlierRecord for an array.
func (g gap) earlierProgress(view *state.View, array core.JobID) progress {
	was := progress{over: true}
	for job := range view.ArrayJobs(array) {
		earlier := g.earlierRecord(job)
		if earlier.Attempt > 0 {
			was.begun = job
		}
		was.over = was.over && earlier.State.Terminal()
	}
	return was
}
