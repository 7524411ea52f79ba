package dispatch

import (
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// startHost has one of a job's other nodes run its prolog now, if that node does not wait for a task.
func (r *router) startHost(s *session, job *core.Job) {
	if s == nil || !s.hooksAtAllocation || s.node == job.BatchHost() || job.State != core.JobRunning {
		return
	}
	r.tenure.steps.note(s, job)
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_StartHost{StartHost: r.tenure.steps.jobs.hostRecord(job, s)}})
}

// tellSlurmSettings sends the slurm block if it has changed. Only a job's first node gets it with the job.
func (s *session) tellSlurmSettings(view *state.View) {
	if !s.takesSlurmSettings {
		return
	}
	settings := wire.FromSlurmSettings(view.SlurmSettings())
	if !proto.Equal(settings, s.slurm) {
		s.slurm = settings
		s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Slurm{Slurm: settings}})
	}
}

// prologFailed reports whether a report is of a prolog that was run at allocation and has failed.
func (s *session) prologFailed(report core.JobReport) bool {
	return s.hooksAtAllocation && report.Unstarted && report.FaultyNode == ""
}
