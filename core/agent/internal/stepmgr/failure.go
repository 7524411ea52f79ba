package stepmgr

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/layout"
	"github.com/rowelhq/rowel/core/wire"
)

// The job's first failure is the earliest that its script has not got past. It has once a step succeeds that started
// after that failure.

// noteFailure takes the first failed task of a step. It is the word of a user's process, so its node must be the step's.
func (m *Manager) noteFailure(s *step, p *wire.StepProgress) {
	reported, record := wire.ToTaskFailure(p.GetFailure()), s.recordIn(core.JobID(p.GetJob()))
	onNode := func(part layout.Part) bool { return part.Node == reported.Node }
	if record == nil || s.stopped != nil || !slices.ContainsFunc(s.parts, onNode) {
		return
	}
	failure := core.TaskFailure{
		Step: core.StepID(s.id), Task: reported.Task, Node: reported.Node, At: time.Now().UTC(),
		ExitCode: reported.ExitCode & 0xff, Signal: reported.Signal & 0x7f, OutOfMemory: reported.OutOfMemory,
	}
	isFirstOfStep := record.GetFirstFailure() == nil
	record.FirstFailure = wire.FromTaskFailure(failure)
	if m.failed == nil || m.failed == s { // srun corrects its report if an earlier end arrives later
		m.failed, m.failedAt = s, failure.At
		m.tellFailure(failure, p)
	}
	if isFirstOfStep && m.config.StepFailed != nil {
		m.config.StepFailed()
	}
}

// noteFailedNode passes on a node of the step. It ignores any other name.
func (m *Manager) noteFailedNode(s *step, node string) {
	onNode := func(part layout.Part) bool { return part.Node == node }
	needsNode := func(c Component) bool { return slices.Contains(c.Job.NeededNodes(), node) }
	if node == "" || m.config.NodeFailed == nil {
		return
	}
	if slices.ContainsFunc(s.parts, onNode) && slices.ContainsFunc(m.components, needsNode) {
		m.config.NodeFailed(node)
	}
}

// noteSuccess forgets a failure that is older than a step which has succeeded.
func (m *Manager) noteSuccess(record *wire.StepRecord) {
	if m.failed != nil && record.GetState() == wire.JobState_JOB_STATE_COMPLETED && record.GetStartedAt().AsTime().After(m.failedAt) {
		m.failed = nil
		m.tellFailure(core.TaskFailure{}, nil)
	}
}

func (m *Manager) tellFailure(failure core.TaskFailure, p *wire.StepProgress) {
	later := p.GetLaterErrors()
	if m.config.Job.Spec.SharesOutput() {
		later = p.GetLaterOutput()
	}
	if m.config.Failed != nil {
		m.config.Failed(failure, later)
	}
}
