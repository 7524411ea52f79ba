package dispatch

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/internal/owner"
	"github.com/rowelhq/rowel/core/wire"
)

// obstacleHeartbeats is for how many heartbeats jobs avoid a node after it has last named the reason.
const obstacleHeartbeats = 3

// AvoidedNodes returns the nodes on which jobs would not start. It is empty on a follower.
func (d *Dispatch) AvoidedNodes() *avoid.Table {
	t := d.current()
	if t == nil {
		return &avoid.Table{}
	}
	return &t.avoided
}

// askAboutUser is avoid.Table.Ask. The table repeats a question that is lost.
func (t *leaderTerm) askAboutUser(node string, user avoid.User) bool {
	s := t.session(node)
	if s == nil || !s.welcomed.Load() {
		return true
	}
	if s.looksUpUsers {
		question := &wire.JobUser{Uid: user.UID, Name: user.Name}
		s.pushIfRoom(&wire.ControllerMessage{Kind: &wire.ControllerMessage_LookUp{LookUp: question}})
	}
	return s.looksUpUsers
}

// takeObstacles notes what a hello or a heartbeat says.
func (s *session) takeObstacles(obstacles *wire.LaunchObstacles) {
	if obstacles == nil {
		return
	}
	missing := obstacles.GetMissingUsers()
	s.term.avoided.Note(s.node, avoid.Report{
		Missing:    s.knownUsers(missing[:min(len(missing), avoid.MaxUsers)]),
		Found:      s.knownUsers(obstacles.GetFoundUsers()),
		SpoolHangs: obstacles.GetSpoolHangs(),
		ShutsDown:  obstacles.GetShutsDown(),

		MemoryUnlimited: obstacles.GetMemoryUnlimited(),
	})
}

// endSurvivorsDrain resumes a node whose unkillable processes are gone. It takes the queue of reports, so that it cannot
// overtake one that drains the node again. The next heartbeat repeats it if that is full.
func (s *session) endSurvivorsDrain() {
	if node := s.term.view().Node(s.node); node != nil && node.Survivors {
		s.term.reports.add(queuedReport{report: core.JobReport{Survivors: true}, from: s, kind: nodeDrain, more: true})
	}
}

func (s *session) knownUsers(messages []*wire.JobUser) (known []avoid.User) {
	for _, m := range messages {
		if user := (avoid.User{Name: cut(m.GetName(), core.MaxNameBytes), UID: m.GetUid()}); s.term.users.wasKnown(user) {
			known = append(known, user)
		}
	}
	return known
}

// interpretLaunch learns from a report whether the node has found the job's user. It does so before the report is
// proposed, so that the requeued job already avoids the node.
func (s *session) interpretLaunch(job *core.Job, report core.JobReport) core.JobReport {
	if report.Reason == owner.ReasonChanged {
		return s.interpretChangedOwner(job, report)
	}
	if !report.UnknownUser {
		if report.Usage != (core.Usage{}) {
			s.term.users.noteRun(job.Spec)
		}
		return report
	}
	report, mayPass := s.term.users.classify(s.node, job, report)
	if mayPass {
		s.term.avoided.Note(s.node, avoid.Report{Missing: []avoid.User{avoid.UserOf(job.Spec)}, LaunchFailed: true})
	}
	return report
}
