package stepmgr

import (
	"time"

	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// Interrupted reports whether a step has lost its tasks on another node, so that the job may have been killed there. A node
// does not count if the job is to go on without it, or if a later step has succeeded on it.
func (m *Manager) Interrupted() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.interrupted) > 0
}

// noteInterruption takes in the result of a step that still has its parts.
func (m *Manager) noteInterruption(s *step, result *wire.StepResult) {
	hasSucceeded := result.GetState() == wire.JobState_JOB_STATE_COMPLETED
	for _, part := range s.parts {
		isNeeded := part.Node != m.config.Job.BatchHost() && m.lost[part.Node] == ""
		lostAt, isInterrupted := m.interrupted[part.Node]
		switch {
		case part.Node == result.GetInterruptedNode() && isNeeded:
			lazymap.Set(&m.interrupted, part.Node, time.Now())
		case isInterrupted && hasSucceeded && s.records[0].GetStartedAt().AsTime().After(lostAt):
			delete(m.interrupted, part.Node)
		}
	}
}
