package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// unmanaged reports whether no automation can take a node's next power step.
func (e *entry) unmanaged() bool {
	return e.has(feature.OperatorActions) && !granted(e.txn, core.ActionPower)
}

// powerNodes records an operator's order for the automation that powers nodes.
func (e *entry) powerNodes(c core.PowerNodes) error {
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
	case down && e.unmanaged():
		return core.Refuse(core.Conflict, "power_unmanaged")
	}
	for _, name := range c.Names {
		if e.node(name) == nil {
			return core.Refuse(core.NotFound, "node_not_found", name)
		}
	}
	for i, name := range c.Names {
		if len(c.Addresses) > 0 {
			e.editNode(name).Power.Address = c.Addresses[i]
		}
		if len(c.Hostnames) > 0 {
			e.editNode(name).Power.Hostname = c.Hostnames[i]
		}
		if down {
			e.requestDown(name, &c)
		} else if c.Request == core.PowerUp {
			e.requestUp(e.editNode(name))
		}
	}
	return nil
}

func (e *entry) requestUp(node *core.Node) {
	switch state := node.Power.State; {
	case node.Power.Asleep() && e.unmanaged():
		e.expectAgent(node)
	case state == core.PoweringDown || state == core.PoweredDown:
		node.Power.Request = core.PowerUp
	default:
		node.Power.Request = ""
	}
}

func (e *entry) requestDown(name string, c *core.PowerNodes) {
	node := e.editNode(name)
	if c.Request == core.PowerDownForce {
		node.SetDown = false // it comes back as idle
	}
	if node.Power.State == core.PoweringDown {
		node.Power.Request = ""
		if c.Request == core.PowerDownForce {
			must(e.drainNode(core.DrainNode{Name: name}))
		}
		return
	}
	node.Power.Request = core.PowerDown
	if node.Power.State != core.Rebooting {
		node.Power.Reboot = core.Reboot{}
	}
	if c.Request != core.PowerDown && !node.Drain {
		must(e.drainNode(core.DrainNode{Name: name, Drain: true, Reason: c.Reason, By: c.By}))
	}
	if c.Request == core.PowerDownForce {
		e.failJobsOn(name, core.NewMessage("node_down", name, shorten(c.Reason, maxMessageBytes)))
	}
}

// drainOnRequest is drainNode for an operator. To resume a node also withdraws an order to power it down, and ends the
// wait for a step whose command has ended.
func (e *entry) drainOnRequest(c core.DrainNode) error {
	unregistered := e.node(c.Name) == nil && e.has(feature.CloudRules) // level 6 creates an empty record
	if err := e.drainNode(c); err != nil || c.Drain || unregistered || !e.has(feature.OperatorActions) {
		return err
	}
	node := e.editNode(c.Name)
	if node.Power.Request == core.PowerDown {
		node.Power.Request = ""
	}
	switch state, pending := node.Power.State, e.commandPending(node); {
	case state == "":
	case state == core.PoweringDown && pending:
		if node.Power.Request == "" {
			node.Power.Request = core.PowerResume
		}
	case pending:
	case state == core.Rebooting:
		node.Power.Reboot = core.Reboot{}
		e.expectAgent(node)
	case e.unmanaged():
		e.expectAgent(node)
	case state == core.PoweringDown:
		e.setPower(node, core.PoweredDown)
	}
	return nil
}

// expectAgent takes a staged node out of its power state. It is down until its agent is heard.
func (e *entry) expectAgent(node *core.Node) {
	e.setPower(node, "")
	e.setDown(node, true, "")
}
