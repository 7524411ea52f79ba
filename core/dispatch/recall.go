package dispatch

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// recall asks a node of the lost cluster that this one replaces for the results that it has kept, and makes them durable.
// It precedes the registration, which lets the saved jobs start. After an error the next session repeats it, since the
// node belongs to the lost cluster until it is welcomed.
func (s *session) recall(ctx context.Context, hello *wire.AgentHello, next func() (*wire.AgentMessage, error)) error {
	t, rebuild := s.term, s.term.view().Rebuild()
	ofLostCluster := rebuild.ClusterID != "" && hello.GetCluster().GetId() == rebuild.ClusterID
	if !ofLostCluster || rebuild.Rerun || !hello.GetRecalls() || t.config.Records == nil {
		return nil
	}
	s.outbox.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Recall{Recall: &wire.Recall{}}})
	answer, err := next()
	if err != nil {
		return err
	}
	view := t.view()
	reports, records := s.sortResults(view, answer.GetRecalled().GetResults())
	if records, err = t.config.Records.Unrecorded(ctx, view.Index(), records); err != nil {
		return err
	}
	var commands []core.Command
	for some := range slices.Chunk(reports, maxBatch) {
		commands = append(commands, core.ReportJobs{Reports: some})
	}
	for some := range slices.Chunk(records, maxBatch) {
		packed, err := state.PackHistory(some)
		if err != nil {
			return err
		}
		commands = append(commands, core.RecoverJobs{Records: packed})
	}
	for _, command := range commands {
		if err := t.reports.propose(ctx, command); err != nil {
			return err
		}
	}
	if len(commands) > 0 {
		t.logger.Info("results recovered from a node", "node", s.node, "jobs", len(reports)+len(records))
	}
	return nil
}

// sortResults returns the reports of attempts that the state knows on the session's node, and the records of those that
// were started there after the save. It leaves out the ends that a controller may have ordered: the node does not know
// whether those jobs were cancelled or requeued.
func (s *session) sortResults(view *state.View, results []*wire.KeptResult) (reports []core.JobReport, records []*core.Job) {
	for _, result := range results {
		report, err := wire.ToReport(result.GetReport())
		if err != nil || !state.IsOwnResult(report) || report.Ran == 0 {
			continue
		}
		report.EndedAt, report.Drain, report.FaultyNode = s.clock.convert(report.EndedAt), "", ""
		job := view.Job(report.Job)
		runs := job != nil && job.State.Allocated() && job.Attempt == report.Attempt && job.BatchHost() == s.node
		if runs || s.hasLateResult(view, report) {
			reports = append(reports, report)
			continue
		}
		record, err := wire.ToJob(result.GetJob())
		if err == nil && record.BatchHost() == s.node && record.StartedAt.After(view.Rebuild().SavedAt) {
			records = append(records, withResult(record, report))
		}
	}
	return reports, records
}

// withResult gives the record of a launch its result. Only the leader's clock and the measured run time date it.
func withResult(job *core.Job, report core.JobReport) *core.Job {
	job.State, job.Reason, job.Message = report.State, report.Reason, report.Message
	job.ExitCode, job.Signal, job.Usage = report.ExitCode, report.Signal, report.Usage
	job.EndedAt = job.StartedAt.Add(max(report.Ran, 0))
	first := &job.Placements[0]
	first.SystemTime, first.GPU, first.Counters = report.SystemTime, report.GPU, report.Counters
	return job
}
