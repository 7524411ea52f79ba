package dispatch

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// takeFailing queues the failed tasks of running jobs, if an automation gives verdicts.
func (s *session) takeFailing(attempts []*wire.FailingAttempt) {
	view := s.term.view()
	if len(attempts) == 0 || len(view.Blamers()) == 0 {
		return
	}
	for _, failing := range attempts {
		report := core.JobReport{Job: core.JobID(failing.GetJob()), Attempt: failing.GetAttempt()}
		if !s.isLate(view.Job(report.Job), report) {
			report.Failure = s.toFailure(wire.ToFailure(failing.GetFailure()))
			s.term.reports.add(queuedReport{report: report, kind: taskFailed}) // if the queue is full, periodic checks remain
		}
	}
}

// truncateVariable is in the environment of a job that was submitted with --open-mode=truncate.
const truncateVariable = "SLURM_OPEN_MODE=t"

func asksToTruncate(payload *core.Payload) bool {
	return payload == nil || slices.Contains(payload.Environment, truncateVariable)
}

// keepsOutput reports whether the rerun after an attempt appends to its output.
func keepsOutput(attempt *core.Job, payload *core.Payload) bool {
	return attempt.Failed().Blamed && !asksToTruncate(payload)
}

// keepEarlierOutput has a rerun that an automation has chosen append to the job's output, after a line that says why.
func keepEarlierOutput(launch *wire.Launch, job *core.Job, payload *core.Payload) {
	why := job.Paused().Rerun
	if why == (core.Message{}) || asksToTruncate(payload) {
		return
	}
	spec := launch.GetJob().GetSpec()
	if spec.GetTerms() == nil {
		spec.Terms = &wire.Terms{}
	}
	spec.Terms.Append = true
	launch.Notice = fmt.Sprintf("rowel: job %s runs again, because %s", job.DisplayID(), strings.Join(strings.Fields(why.String()), " "))
}
