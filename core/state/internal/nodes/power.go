package nodes

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

func (m *Manager) setPower(node *core.Node, state core.PowerState) {
	power := &node.Power
	power.State, power.Since, power.Call = state, m.At, ""
	power.Wanted = power.Wanted && state == core.PoweredDown
	if !power.Wanted && state != core.PoweringUp {
		power.Job = 0
	}
	switch {
	case power.Request == core.PowerResume,
		power.Request == core.PowerDown && state == core.PoweringDown,
		power.Request == core.PowerUp && (state == core.PoweringUp || state == ""):
		power.Request = ""
	}
	if m.Has(feature.OperatorActions) && state == core.PoweredDown && m.Rules.IsCloud(node.Name) {
		node.Address, node.Objections = "", nil // those of a machine that no longer exists
		power.Address, power.Hostname = "", ""
		node.Notes = core.NodeNotes{Comment: node.Notes.Comment}
	}
}

// commandPending reports whether the command of a node's last power step or of its reboot has not ended.
func (m *Manager) commandPending(node *core.Node) bool {
	return node.Power.Call != "" && m.Outbox.Call(node.Power.Call) != nil
}

// awaitsReport reports whether a job that has released its first node still needs that node's final report.
func (m *Manager) awaitsReport(node string) bool {
	for job := range m.Tables.Jobs.On(node) {
		if job.Placements[0].Released && job.Placements[0].Node == node {
			return true
		}
	}
	return false
}

// PowerNode makes one step of powering a node down or up. The last step up is its agent's registration. A node stays
// powering down until that command has ended, so the command never meets a job.
func (m *Manager) PowerNode(node *core.Node, next core.PowerState, undrain bool) error {
	now, requested, allowed := node.Power.State, node.Power.Request == core.PowerDown, false
	switch next {
	case core.PoweringDown:
		idle := now == "" && node.Jobs == 0 && node.Claim.Check == "" && node.Power.Reboot.By == "" && !m.awaitsReport(node.Name)
		allowed = idle || now == core.PoweringUp || now == core.PoweredDown && requested
	case core.PoweredDown:
		allowed = (now == core.PoweringDown || now == core.PoweringUp) && !m.commandPending(node)
	case core.PoweringUp:
		allowed = now == core.PoweredDown
	}
	if !allowed {
		return core.Refuse(core.Conflict, "power_state_conflict", node.Name, next)
	}
	node = m.EditNode(node.Name)
	m.setPower(node, next)
	m.setDown(node, false, "")
	if next == core.PoweringDown && (undrain || requested && !node.SetDown) {
		return m.Drain(core.DrainNode{Name: node.Name})
	}
	return nil
}

// AddPowerCall queues the command of a step that its nodes have just taken.
func (m *Manager) AddPowerCall(call core.CommandCall, step core.PowerState) {
	if !m.Has(feature.OperatorActions) {
		m.Outbox.AddCall(call)
		return
	}
	call.Power = step
	id := m.Outbox.AddCall(call)
	names, _ := core.ExpandHosts(call.Nodes) // FoldHosts has made the list
	for _, name := range names {
		m.EditNode(name).Power.Call = id
	}
}

// EndPowerCall notes on its nodes that a run has ended.
func (m *Manager) EndPowerCall(call *core.CommandCall) {
	if call.Power == "" {
		return
	}
	names, _ := core.ExpandHosts(call.Nodes)
	for _, name := range names {
		if node := m.Node(name); node == nil || node.Power.Call != call.ID {
			continue
		}
		node := m.EditNode(name)
		node.Power.Call = ""
		if node.Power.Request == core.PowerResume {
			m.setPower(node, core.PoweredDown)
		}
	}
}

// Want marks the idle and powered-down nodes that pending jobs need.
func (m *Manager) Want(c core.WantNodes) {
	for i, name := range c.Names {
		switch node := m.Node(name); {
		case node == nil:
			continue
		case node.Power.State == core.PoweringDown || node.Power.State == core.PoweredDown:
			m.EditNode(name).Power.Wanted = true
		case node.Power.State == "" && node.Jobs == 0:
			power := &m.EditNode(name).Power
			power.Wanted, power.Since = true, m.At
		default:
			continue
		}
		if i < len(c.Jobs) {
			m.EditNode(name).Power.Job = c.Jobs[i]
		}
	}
}

// wake is called when the agent of a staged node registers, or is heard while the node is powering up.
func (m *Manager) wake(node *core.Node, agent string) {
	switch power := node.Power; {
	case power.State == core.PoweredDown || power.State == core.PoweringUp:
		m.setPower(node, "")
	case power.State == core.PoweringDown && m.unmanaged(): // no automation will take the next step
		m.setPower(node, "")
	case power.State == core.Rebooting && agent != node.Agent:
		m.endReboot(node)
		if power.Reboot.Next != "" {
			drain := power.Reboot.Next == core.RebootThenDrain
			db.Must(m.Drain(core.DrainNode{Name: node.Name, Drain: drain, Reason: power.Reboot.Reason, By: power.Reboot.By}))
		}
	}
}

// Reboot requests or cancels reboots, for all nodes or none.
func (m *Manager) Reboot(c core.RebootNodes) error {
	for _, name := range c.Names {
		switch node := m.Node(name); {
		case node == nil:
			return core.Refuse(core.NotFound, "node_not_found", name)
		case node.Power.State != "":
			return core.Refuse(core.Conflict, "node_state_conflict", name, node.Power.State)
		}
	}
	c.Reboot.By, c.Reboot.Reason = db.Shorten(c.Reboot.By, core.MaxNameBytes), db.Shorten(c.Reboot.Reason, db.MaxMessageBytes)
	if c.Cancel {
		c.Reboot = core.Reboot{}
	}
	for _, name := range c.Names {
		m.EditNode(name).Power.Reboot = c.Reboot
	}
	return nil
}

// StartDueReboot reboots a staged node that has asked for it and is idle.
func (m *Manager) StartDueReboot(node *core.Node) {
	if node.Power.Reboot.By != "" && node.Power.State == "" && node.Jobs == 0 {
		m.setPower(node, core.Rebooting)
		m.AddPowerCall(core.CommandCall{Command: core.RebootCommand, Nodes: node.Name, OnNode: true, Agent: node.Agent}, core.Rebooting)
	}
}

func (m *Manager) endReboot(node *core.Node) {
	m.setPower(node, "")
	node.Power.Reboot = core.Reboot{}
}

// FailReboot drains a node whose reboot command failed, unless it has come back since.
func (m *Manager) FailReboot(call *core.CommandCall, why string) {
	if node := m.Node(call.Nodes); node != nil && node.Power.State == core.Rebooting && node.Agent == call.Agent {
		by := node.Power.Reboot.By
		m.endReboot(m.EditNode(node.Name))
		if !node.HasLastingDrain() || node.DrainedBy == by {
			db.Must(m.Drain(core.DrainNode{Name: node.Name, Drain: true, Reason: "reboot failed: " + why, By: by}))
		}
	}
}
