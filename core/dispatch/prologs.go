package dispatch

import (
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// startHost has one of a job's other nodes run its prolog now, if that node does not wait for a task.
func (r *router) startHost(s *session, view *state.View, job *core.Job) {
	if s == nil || !s.hooksAtAllocation || s.node == job.BatchHost() || job.State != core.JobRunning {
		return
	}
	r.term.steps.note(s, job)
	record := r.term.steps.jobs.hostRecord(job, s)
	order := &wire.ControllerMessage{Kind: &wire.ControllerMessage_StartHost{StartHost: record}}
	if record.GetSpec() != nil {
		order.HostAccount = r.term.steps.jobs.accountOf(view, job)
	}
	s.push(order)
}

// slurmSettingsOf returns the slurm block with a node's place in the topology.
func slurmSettingsOf(view *state.View, node string) *wire.SlurmSettings {
	settings := wire.FromSlurmSettings(view.SlurmSettings())
	settings.Strict = !view.WasNonStrict() // the strict agents of 0.7.0 hide failures that the others report
	if network := topology.Of(view).Default(); !network.IsFlat() {
		settings.TopologyAddress, settings.TopologyPattern = network.Address(node)
	}
	return settings
}

// sendSlurmSettings sends those settings if they have changed. Only a job's first node gets them with the job.
func (s *session) sendSlurmSettings(view *state.View) {
	if !s.takesSlurmSettings {
		return
	}
	settings := slurmSettingsOf(view, s.node)
	if !proto.Equal(settings, s.slurm) {
		s.slurm = settings
		s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Slurm{Slurm: settings}})
	}
}

// prologFailed reports whether a report is of a prolog that was run at allocation and has failed.
func (s *session) prologFailed(report core.JobReport) bool {
	return s.hooksAtAllocation && report.Unstarted && report.FaultyNode == ""
}
