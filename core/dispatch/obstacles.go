package dispatch

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// obstacleHeartbeats is for how many heartbeats jobs avoid a node after it has last named the reason.
const obstacleHeartbeats = 3

// AvoidedNodes returns the nodes on which jobs would not start. It is empty on a follower.
func (d *Dispatch) AvoidedNodes() *avoid.Summary {
	t := d.current()
	if t == nil {
		return &avoid.Summary{}
	}
	return t.avoided.Summary(d.view())
}

// takeObstacles renews what a hello or a heartbeat says. The message may be nil.
func (s *session) takeObstacles(obstacles *wire.LaunchObstacles) {
	if obstacles.GetSpoolHangs() {
		s.term.avoided.NoteHungSpool(s.node)
	}
	missing := obstacles.GetMissingUsers()
	for _, user := range missing[:min(len(missing), avoid.MaxUsers)] {
		if s.term.users.wasKnown(user.GetName(), user.GetUid()) {
			s.term.avoided.NoteMissing(s.term.view(), s.node, cut(user.GetName(), core.MaxNameBytes))
		}
	}
}

// interpretLaunch learns from a report whether the node has found the job's user. It does so before the report is
// proposed, so that the requeued job already avoids the node.
func (s *session) interpretLaunch(view *state.View, job *core.Job, report core.JobReport) core.JobReport {
	if !report.UnknownUser {
		if report.Usage != (core.Usage{}) {
			s.term.users.noteRun(job.Spec)
			s.term.avoided.NoteRun(job)
		}
		return report
	}
	report, mayPass := s.term.users.classify(s.node, job, report)
	if mayPass {
		s.term.avoided.NoteMissing(view, s.node, job.Spec.User)
	}
	return report
}
