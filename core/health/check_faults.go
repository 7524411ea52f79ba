package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// resultGrace is how long, beyond three intervals, a check may take to compile and to run its commands.
const resultGrace = 10 * time.Minute

// CheckFaults returns, on the leader, the checks that are not running on some node that is up, and each check's number of such nodes.
func (m *Monitor) CheckFaults() (failed []core.PluginStatus, nodes map[string]float64) {
	view, now, nodes := m.view(), m.clock(), map[string]float64{}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, slot := range view.ActiveSlots(core.PluginCheck) {
		a, routine := slot.Active, slot.Active.Routine.WithDefaults()
		s := core.PluginStatus{PluginRef: a.PluginRef, Kind: slot.Kind, Slot: slot.Name, Index: a.Index, SHA256: a.SHA256}
		nodes[a.Name] = 0
		for node := range view.NodesInScope(routine) {
			report, _ := m.word(node, a)
			since := slices.MaxFunc([]time.Time{report.At, a.At, node.RegisteredAt}, time.Time.Compare)
			if routine.When != core.CheckIdle && m.waited(since, now) > 3*time.Duration(routine.Interval)+resultGrace {
				report.Fault = "its result is overdue"
			}
			if report.Fault != "" && !node.Down && node.Power.State == "" && !m.listening.since.IsZero() {
				nodes[a.Name]++
				s.State, s.FaultAt = core.PluginStateFailed, report.At
				s.Fault = fmt.Sprintf("not running (nodes: %.0f): node %s: %s", nodes[a.Name], node.Name, report.Fault)
			}
		}
		if s.Fault != "" {
			failed = append(failed, s)
		}
	}
	return failed, nodes
}
