package health

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// shadowCheck is what one activation of the shadow check has said.
type shadowCheck struct {
	index uint64
	nodes map[string]shadowNode
}

type shadowNode struct {
	verdict core.Verdict // of the last report that was counted
	inARow  uint32
	drained bool // the node would be out of service
}

// namedAfter returns a slot's activation under the name that its reports have. Only the shadow check's differs.
func namedAfter(slot *core.PluginSlot) *core.Activation {
	check := *slot.Active
	check.Name = slot.Name
	return &check
}

// ShadowReport returns the last report of the shadow check on a node, if there is one.
func (m *Monitor) ShadowReport(name string) (core.CheckReport, bool) {
	view := m.view()
	slot, node := view.PluginSlot(core.PluginCheck, core.ShadowSlot), view.Node(name)
	if slot == nil || slot.Active == nil || node == nil {
		return core.CheckReport{}, false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.word(node, namedAfter(slot))
}

// followShadow notes the new reports of the shadow check.
func (m *Monitor) followShadow(view *state.View) {
	slot := view.PluginSlot(core.PluginCheck, core.ShadowSlot)
	if slot == nil || slot.Active == nil || m.config.NoteShadow == nil {
		m.shadow = shadowCheck{}
		return
	}
	check := namedAfter(slot)
	if m.shadow.index != check.Index {
		m.shadow = shadowCheck{check.Index, map[string]shadowNode{}}
	}
	for node := range view.NodesInScope(check.Routine) {
		m.mu.Lock()
		report, known := m.word(node, check)
		m.mu.Unlock()
		if seen := m.shadow.nodes[node.Name]; known && (seen.verdict != report.Verdict || seen.inARow != report.InARow) {
			m.config.NoteShadow(core.PluginCheck, slot.Active, seen.follow(node.Name, report, check.Routine.WithDefaults()))
			m.shadow.nodes[node.Name] = seen
		}
	}
}

// follow takes in a new report and returns what would have come of it.
func (n *shadowNode) follow(node string, r core.CheckReport, routine core.Routine) core.ShadowFinding {
	repeated := n.inARow > 0 && n.verdict == r.Verdict
	n.verdict, n.inARow = r.Verdict, r.InARow
	subject := "node " + node
	switch {
	case r.Verdict == core.VerdictUnfit && !n.drained && r.InARow >= routine.FailAfter:
		n.drained = true
		return core.ShadowFinding{Outcome: "drain", Subject: subject, Reason: r.Reason}
	case r.Verdict == core.VerdictFit && n.drained && r.InARow >= routine.RecoverAfter:
		n.drained = false
		return core.ShadowFinding{Outcome: "resume", Subject: subject}
	case r.Verdict == "" && !repeated:
		return core.ShadowFinding{Outcome: "fault", Subject: subject, Reason: r.Fault}
	}
	return core.ShadowFinding{Outcome: cmp.Or(string(r.Verdict), "fault")}
}
