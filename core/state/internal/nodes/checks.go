package nodes

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// A node has objections of active checks only, and only one that wants idle nodes has it to
// itself: whatever changes what is active sees to that.

// ApplyVerdicts notes what checks hold against nodes, all or none if one names no node. It ignores a
// verdict that would exceed the drain limit.
func (m *Manager) ApplyVerdicts(c core.JudgeNodes) error {
	for _, j := range c.Judgements {
		if m.Node(j.Node) == nil {
			return core.Refuse(core.NotFound, "node_not_found", j.Node)
		}
	}
	drains := m.Drains()
	for _, j := range c.Judgements {
		if active := m.activeCheck(j.Check); active == nil || !m.Rules.Scope(active.Routine)(m.Node(j.Node)) {
			continue
		}
		if j.Release && m.Node(j.Node).Claim.Check == j.Check {
			m.EditNode(j.Node).Claim = core.Claim{}
		}
		if j.Passed {
			m.endProbation(m.EditNode(j.Node), j.Check)
		}
		objection := core.Objection{Check: j.Check, Reason: db.Shorten(j.Reason, db.MaxMessageBytes), At: m.At, Closed: j.Closed}
		known := m.Node(j.Node).Objection(j.Check)
		objects := known != nil
		switch {
		case j.Verdict == core.VerdictUnfit && objects && known.Closed != j.Closed:
			node := m.EditNode(j.Node)
			node.Objections = slices.Clone(node.Objections)
			*node.Objection(j.Check) = objection
		case j.Verdict == core.VerdictUnfit && !objects && drains.Add(m.Node(j.Node)):
			m.addObjection(m.EditNode(j.Node), objection)
		case j.Verdict == core.VerdictFit && objects:
			m.removeObjections(m.EditNode(j.Node), func(o core.Objection) bool { return o.Check == j.Check })
			if !m.Node(j.Node).DrainedByPlugin() {
				drains.Nodes--
			}
		}
	}
	return nil
}

func (m *Manager) endProbation(node *core.Node, check string) {
	if at, known := slices.BinarySearch(node.PassedChecks, check); !known {
		node.PassedChecks = slices.Insert(slices.Clone(node.PassedChecks), at, check)
	}
}

// activeCheck returns what is active of a check, or nil.
func (m *Manager) activeCheck(name string) *core.Activation {
	if slot := m.Plugins.Slot(core.PluginCheck, name); slot != nil && name != core.ShadowSlot {
		return slot.Active
	}
	return nil
}

// AreChecked reports whether an active check can give a verdict on any of some nodes.
func (m *Manager) AreChecked(names []string) bool {
	for _, slot := range db.Slots.List(m.Txn, db.SlotKey(core.PluginCheck, "")) {
		check := m.activeCheck(slot.Name)
		if check == nil {
			continue
		}
		inScope := m.Rules.Scope(check.Routine)
		binds := func(name string) bool {
			node := m.Node(name)
			return node != nil && inScope(node) && !node.OnProbation(check)
		}
		if slices.ContainsFunc(names, binds) {
			return true
		}
	}
	return false
}

// addObjection adds an objection, by the check's name.
func (m *Manager) addObjection(node *core.Node, objection core.Objection) {
	if len(node.Objections) == 0 {
		node.ChangedAt = m.At
	}
	node.Objections = append(slices.Clone(node.Objections), objection)
	slices.SortFunc(node.Objections, func(a, b core.Objection) int { return cmp.Compare(a.Check, b.Check) })
}

// removeObjections drops objections.
func (m *Manager) removeObjections(node *core.Node, drop func(core.Objection) bool) {
	node.Objections = slices.DeleteFunc(slices.Clone(node.Objections), drop)
	if len(node.Objections) == 0 {
		node.Objections, node.ChangedAt = nil, m.At
	}
}

// wantsIdle reports whether a check is active and to have nodes to itself.
func wantsIdle(active *core.Activation) bool {
	return active != nil && active.Routine.When == core.CheckIdle
}

// Claim gives idle nodes to a check, as many as it may have. The bound is kept here, so
// that no leader, however new, can exceed it.
func (m *Manager) Claim(c core.ClaimNodes) error {
	active := m.activeCheck(c.Check)
	if !wantsIdle(active) {
		return core.Refuse(core.Conflict, "check_not_idle", c.Check)
	}
	m.Flush()
	most := active.Routine.WithDefaults().MaxUnavailable
	for node := range db.Records(m.Tables.Nodes.Claimed) {
		if node.Claim.Check == c.Check {
			most -= min(most, 1)
		}
	}
	inScope := m.Rules.Scope(active.Routine)
	for _, name := range c.Nodes {
		node := m.Node(name)
		if most == 0 {
			break
		}
		if node == nil || node.Down || node.Jobs > 0 || node.Claim.Check != "" || node.Power.State != "" || !inScope(node) {
			continue
		}
		m.EditNode(name).Claim = core.Claim{Check: c.Check, At: m.At, Index: m.Index}
		most--
	}
	return nil
}

// ForgetChecks drops the objections and claims that no active check can have.
func (m *Manager) ForgetChecks() {
	for _, node := range m.AllNodes() {
		gone := func(o core.Objection) bool { return m.activeCheck(o.Check) == nil }
		if slices.ContainsFunc(node.Objections, gone) {
			m.removeObjections(m.EditNode(node.Name), gone)
		}
		if node.Claim.Check != "" && !wantsIdle(m.activeCheck(node.Claim.Check)) {
			m.EditNode(node.Name).Claim = core.Claim{}
		}
	}
}

// EnforceScopes is enforceScope for every check.
func (m *Manager) EnforceScopes(nodes []*core.Node) {
	for _, slot := range db.Slots.List(m.Txn, db.SlotKey(core.PluginCheck, "")) {
		if slot.Name != core.ShadowSlot {
			m.enforceScope(slot.Active, nodes)
		}
	}
}

// enforceScope removes a check's drain and claim from those of the nodes that are outside its scope.
func (m *Manager) enforceScope(check *core.Activation, nodes []*core.Node) {
	if check == nil {
		return
	}
	inScope := m.Rules.Scope(check.Routine)
	for _, node := range nodes {
		if node.Objection(check.Name) != nil && !inScope(node) {
			m.removeObjections(m.EditNode(node.Name), func(o core.Objection) bool { return o.Check == check.Name })
		}
		if node.Claim.Check == check.Name && !inScope(node) {
			m.EditNode(node.Name).Claim = core.Claim{}
		}
	}
}

// FollowCheck updates the nodes after a check's slot has changed.
func (m *Manager) FollowCheck(slot *core.PluginSlot) {
	m.ForgetChecks()
	m.enforceScope(slot.Active, m.AllNodes())
	if slot.Active == nil || !m.Has(feature.Verdicts) || !m.Outbox.Automated() {
		return
	}
	for _, node := range m.AllNodes() { // the severity may have changed
		if objection := node.Objection(slot.Name); objection != nil && hasSeverity(slot) {
			event := core.AutomationEvent{Kind: core.EventUnhealthy, Node: node.Name, Check: slot.Name, Reason: objection.Reason}
			m.Events = append(m.Events, event)
		}
	}
}

// hasSeverity reports whether the site has chosen one for an active check, now or in a former activation.
func hasSeverity(slot *core.PluginSlot) bool {
	isChosen := func(a core.Activation) bool { return a.Routine.Severity != "" }
	return isChosen(*slot.Active) || slices.ContainsFunc(slot.Before, isChosen)
}
