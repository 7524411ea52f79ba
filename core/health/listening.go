package health

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// listening is the time in which this controller has led without a stall. Deadlines that wait for a node count only
// that time.
type listening struct {
	since   time.Time // zero: it does not lead
	checked time.Time // when Run last looked at the nodes
	settled bool
}

// Listening returns for how long this leader has been able to hear the nodes. settled is true once the state has the
// first report of every node that is up or starting, or once the missing ones have had the time to reconnect.
func (m *Monitor) Listening() (duration time.Duration, settled bool) {
	now := m.clock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.listening.since.IsZero() || m.stalled(now) {
		return 0, false
	}
	return now.Sub(m.listening.since), m.listening.settled
}

// stalled reports whether Run has missed several ticks. The caller holds mu.
func (m *Monitor) stalled(now time.Time) bool {
	return now.Sub(m.listening.checked) > missedBeats*m.config.HeartbeatEvery
}

// waited returns the part of the time since a moment in which this leader has listened. The caller holds mu.
func (m *Monitor) waited(since, now time.Time) time.Duration {
	return min(now.Sub(since), now.Sub(m.listening.since))
}

// heardAll reports whether no node's first heartbeat is awaited any more.
func (m *Monitor) heardAll() bool {
	now := m.clock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.listening.settled || now.Sub(m.listening.since) >= max(m.config.Reconnect, handoverTime) {
		return true
	}
	for node := range m.view().Nodes() {
		off := node.Down || node.Power.State == core.PoweringDown || node.Power.State == core.PoweredDown
		if b := m.beats[node.Name]; !off && (b == nil || b.heard.IsZero()) {
			return false
		}
	}
	return true
}

// noteChecked ends a look at the nodes, before which heardAll returned settled.
func (m *Monitor) noteChecked(settled bool) {
	now := m.clock()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listening.checked, m.listening.settled = now, settled
}

func (m *Monitor) stopListening() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listening = listening{}
}
