package nodes

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
)

// unmanaged reports whether no automation can take a node's next power step.
func (m *Manager) unmanaged() bool {
	return m.Has(feature.OperatorActions) && !outbox.Granted(m.Txn, core.ActionPower)
}

// PowerNodes records an operator's order for the automation that powers nodes.
func (m *Manager) PowerNodes(c core.PowerNodes) error {
	down := slices.Contains([]core.PowerRequest{core.PowerDown, core.PowerDownASAP, core.PowerDownForce}, c.Request)
	invalid := func(list []string) bool {
		tooLong := func(address string) bool { return len(address) > core.MaxNameBytes }
		return len(list) > 0 && len(list) != len(c.Names) || slices.ContainsFunc(list, tooLong)
	}
	switch {
	case !down && c.Request != core.PowerUp && (c.Request != "" || len(c.Addresses)+len(c.Hostnames) == 0):
		return core.Refuse(core.Invalid, "power_request_invalid", c.Request)
	case invalid(c.Addresses) || invalid(c.Hostnames):
		return core.Refuse(core.Invalid, "node_addresses_invalid", len(c.Names), core.MaxNameBytes)
	case down && m.unmanaged():
		return core.Refuse(core.Conflict, "power_unmanaged")
	}
	for _, name := range c.Names {
		if m.Node(name) == nil {
			return core.Refuse(core.NotFound, "node_not_found", name)
		}
	}
	for i, name := range c.Names {
		if len(c.Addresses) > 0 {
			m.EditNode(name).Power.Address = c.Addresses[i]
		}
		if len(c.Hostnames) > 0 {
			m.EditNode(name).Power.Hostname = c.Hostnames[i]
		}
		if down {
			m.requestDown(name, &c)
		} else if c.Request == core.PowerUp {
			m.requestUp(m.EditNode(name))
		}
	}
	return nil
}

func (m *Manager) requestUp(node *core.Node) {
	switch state := node.Power.State; {
	case node.Power.Asleep() && m.unmanaged():
		m.expectAgent(node)
	case state == core.PoweringDown || state == core.PoweredDown:
		node.Power.Request = core.PowerUp
	default:
		node.Power.Request = ""
	}
}

func (m *Manager) requestDown(name string, c *core.PowerNodes) {
	node := m.EditNode(name)
	if c.Request == core.PowerDownForce {
		node.SetDown = false // it comes back as idle
	}
	if node.Power.State == core.PoweringDown {
		node.Power.Request = ""
		if c.Request == core.PowerDownForce {
			db.Must(m.Drain(core.DrainNode{Name: name}))
		}
		return
	}
	node.Power.Request = core.PowerDown
	if node.Power.State != core.Rebooting {
		node.Power.Reboot = core.Reboot{}
	}
	if c.Request != core.PowerDown && !node.HasLastingDrain() {
		db.Must(m.Drain(core.DrainNode{Name: name, Drain: true, Reason: c.Reason, By: c.By}))
	}
	if c.Request == core.PowerDownForce {
		m.Jobs.FailJobsOn(name, core.NewMessage("node_down", name, db.Shorten(c.Reason, db.MaxMessageBytes)))
	}
}

// RequestDownWhenIdle is an automation's order to power a node down once it is idle. It ignores a node that is not on.
func (m *Manager) RequestDownWhenIdle(node *core.Node) {
	if node.Power.State == "" {
		m.EditNode(node.Name).Power.Request = core.PowerDown
	}
}

// DrainOnRequest is Drain for an operator. To resume a node also withdraws an order to power it down, and ends the
// wait for a step whose command has ended.
func (m *Manager) DrainOnRequest(c core.DrainNode) error {
	if c.Survivors {
		return m.drainForSurvivors(c)
	}
	if c.Self {
		return m.drainSelf(c)
	}
	unregistered := m.Node(c.Name) == nil && m.Has(feature.CloudRules) // level 6 creates an empty record
	if err := m.Drain(c); err != nil || c.Drain || unregistered || !m.Has(feature.OperatorActions) {
		return err
	}
	node := m.EditNode(c.Name)
	if node.Power.Request == core.PowerDown {
		node.Power.Request = ""
	}
	switch state, pending := node.Power.State, m.commandPending(node); {
	case state == "":
	case state == core.PoweringDown && pending:
		if node.Power.Request == "" {
			node.Power.Request = core.PowerResume
		}
	case pending:
	case state == core.Rebooting:
		node.Power.Reboot = core.Reboot{}
		m.expectAgent(node)
	case m.unmanaged():
		m.expectAgent(node)
	case state == core.PoweringDown:
		m.setPower(node, core.PoweredDown)
	}
	return nil
}

// expectAgent takes a staged node out of its power state. It is down until its agent is heard.
func (m *Manager) expectAgent(node *core.Node) {
	m.setPower(node, "")
	m.setDown(node, true, "")
}
