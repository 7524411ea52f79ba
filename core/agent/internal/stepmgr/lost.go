package stepmgr

import (
	"errors"
	"slices"

	"github.com/rowelhq/rowel/core/wire"
)

// SetLostNodes replaces the nodes that the job has to do without. Steps that have tasks or their srun there fail,
// waiting steps that need them are refused, and later steps avoid them. The same list may be set again.
func (m *Manager) SetLostNodes(lost []*wire.LostNode) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(lost)+len(m.lost) == 0 {
		return
	}
	m.lost, m.failures = map[string]string{}, nil
	for _, l := range lost {
		m.lost[l.GetNode()] = l.GetReason()
		delete(m.interrupted, l.GetNode())
		if !l.GetHealthy() {
			m.failures = append(m.failures, l.GetReason())
		}
	}
	for _, pool := range m.pools {
		pool.SetLost(m.lost)
	}
	m.waiting = slices.DeleteFunc(m.waiting, m.refuseStranded)
	for _, s := range slices.Clone(m.running) {
		m.failOnLostNodes(s)
	}
	m.waiting = slices.DeleteFunc(m.waiting, m.start) // a node may have returned
}

// refuseStranded refuses a waiting step that can no longer run, and reports whether it did.
func (m *Manager) refuseStranded(s *step) bool {
	err := s.demand.Check()
	if why := m.lost[s.callerNode]; why != "" {
		err = errors.New(why)
	}
	if err != nil {
		s.refuse(err)
	}
	return err != nil
}

// failOnLostNodes leaves the decision to srun, which knows whether the tasks on a node have exited already.
func (m *Manager) failOnLostNodes(s *step) {
	if why := m.lost[s.callerNode]; why != "" {
		m.abandon(s, why)
		return
	}
	for _, part := range s.parts {
		if why := m.lost[part.Node]; why != "" {
			s.order(&wire.StepOrder{LostNode: part.Node, Cause: why})
		}
	}
}

// noteNodeFailure makes a step NODE_FAIL if it was given up for a lost node.
func (m *Manager) noteNodeFailure(result *wire.StepResult) {
	if slices.Contains(m.failures, result.GetMessage()) {
		result.State = wire.JobState_JOB_STATE_NODE_FAIL
		for _, component := range result.GetComponents() {
			component.State = result.GetState()
		}
	}
}
