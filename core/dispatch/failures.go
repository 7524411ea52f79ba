package dispatch

import (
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
