package mail

import (
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// unsentAtStart returns the starts and ends that are later than the recorded progress. A change of the settings restarts
// all followers before the leader, so none of them has seen how the leader's backlog arose.
func unsentAtStart(view *state.View) (all []news) {
	sent := view.MailProgress()
	if sent.Index == 0 {
		return nil
	}
	isUnsent := func(at time.Time) bool { return at.After(sent.Until) && view.Time().Sub(at) < staleAfter }
	arrays := map[core.JobID]bool{}
	for job := range view.JobsModifiedSince(sent.Index) {
		switch {
		case job.Spec.On().MailOn == "":
		case job.ArrayID == 0 || strings.Contains(job.Spec.On().MailOn, arrayTasks):
			all = append(all, ofJob(earlierRecord(job, isUnsent), job)...)
		case !arrays[job.ArrayID]:
			arrays[job.ArrayID] = true
			all = append(all, ofProgress(earlierProgress(view, job.ArrayID, isUnsent), progressOf(view, job.ArrayID), job)...)
		}
	}
	return all
}

// earlierRecord returns a job as it was before its unsent start and end.
func earlierRecord(job *core.Job, isUnsent func(time.Time) bool) *core.Job {
	was := *job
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
