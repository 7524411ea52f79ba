package state

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// A node has objections of active checks only, and only one that wants idle nodes has it to
// itself: whatever changes what is active sees to that.

// judgeNodes notes what checks hold against nodes, all or none if one names no node. It ignores a
// verdict that would exceed the drain limit.
func (e *entry) judgeNodes(c core.JudgeNodes) error {
	for _, j := range c.Judgements {
		if e.node(j.Node) == nil {
			return core.Refuse(core.NotFound, "node_not_found", j.Node)
		}
	}
	drains := e.drains()
	for _, j := range c.Judgements {
		if active := e.activeCheck(j.Check); active == nil || !e.rules.Scope(active.Routine)(e.node(j.Node)) {
			continue
		}
		if j.Release && e.node(j.Node).Claim.Check == j.Check {
			e.editNode(j.Node).Claim = core.Claim{}
		}
		objects := e.node(j.Node).Objection(j.Check) != nil
		switch {
		case j.Verdict == core.VerdictUnfit && !objects && drains.Add(e.node(j.Node)):
			e.object(e.editNode(j.Node), core.Objection{Check: j.Check, Reason: shorten(j.Reason, maxMessageBytes), At: e.at})
		case j.Verdict == core.VerdictFit && objects:
			e.withdraw(e.editNode(j.Node), func(o core.Objection) bool { return o.Check == j.Check })
			if !e.node(j.Node).DrainedByPlugin() {
				drains.Nodes--
			}
		}
	}
	return nil
}

// activeCheck returns what is active of a check, or nil.
func (e *entry) activeCheck(name string) *core.Activation {
	if slot := e.slot(core.PluginCheck, name); slot != nil && name != core.ShadowSlot {
		return slot.Active
	}
	return nil
}

// object adds an objection, by the check's name.
func (e *entry) object(node *core.Node, objection core.Objection) {
	if len(node.Objections) == 0 {
		node.ChangedAt = e.at
	}
	node.Objections = append(slices.Clone(node.Objections), objection)
	slices.SortFunc(node.Objections, func(a, b core.Objection) int { return cmp.Compare(a.Check, b.Check) })
}

// withdraw drops objections.
func (e *entry) withdraw(node *core.Node, drop func(core.Objection) bool) {
	node.Objections = slices.DeleteFunc(slices.Clone(node.Objections), drop)
	if len(node.Objections) == 0 {
		node.Objections, node.ChangedAt = nil, e.at
	}
}

// wantsIdle reports whether a check is active and to have nodes to itself.
func wantsIdle(active *core.Activation) bool {
	return active != nil && active.Routine.When == core.CheckIdle
}

// claimNodes gives idle nodes to a check, as many as it may have. The bound is kept here, so
// that no leader, however new, can exceed it.
func (e *entry) claimNodes(c core.ClaimNodes) error {
	active := e.activeCheck(c.Check)
	if !wantsIdle(active) {
		return core.Refuse(core.Conflict, "check_not_idle", c.Check)
	}
	e.flush()
	most := active.Routine.WithDefaults().MaxUnavailable
	for node := range records(e.tables.nodes.claimed) {
		if node.Claim.Check == c.Check {
			most -= min(most, 1)
		}
	}
	inScope := e.rules.Scope(active.Routine)
	for _, name := range c.Nodes {
		node := e.node(name)
		if most == 0 {
			break
		}
		if node == nil || node.Down || node.Jobs > 0 || node.Claim.Check != "" || node.Power.State != "" || !inScope(node) {
			continue
		}
		e.editNode(name).Claim = core.Claim{Check: c.Check, At: e.at, Index: e.index}
		most--
	}
	return nil
}

// forgetChecks drops the objections and claims that no active check can have.
func (e *entry) forgetChecks() {
	for _, node := range e.allNodes() {
		gone := func(o core.Objection) bool { return e.activeCheck(o.Check) == nil }
		if slices.ContainsFunc(node.Objections, gone) {
			e.withdraw(e.editNode(node.Name), gone)
		}
		if node.Claim.Check != "" && !wantsIdle(e.activeCheck(node.Claim.Check)) {
			e.editNode(node.Name).Claim = core.Claim{}
		}
	}
}
