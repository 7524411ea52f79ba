package state

import (
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func (e *entry) setPower(node *core.Node, state core.PowerState) {
	power := &node.Power
	power.State, power.Since, power.Call = state, e.at, ""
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
	if e.has(feature.OperatorActions) && state == core.PoweredDown && e.rules.IsCloud(node.Name) {
		node.Address, node.Objections = "", nil // those of a machine that no longer exists
		power.Address, power.Hostname = "", ""
	}
}

// commandPending reports whether the command of a node's last power step or of its reboot has not ended.
func (e *entry) commandPending(node *core.Node) bool {
	return node.Power.Call != "" && e.call(node.Power.Call) != nil
}

// awaitsReport reports whether a job that has released its first node still needs that node's final report.
func (e *entry) awaitsReport(node string) bool {
	for job := range e.tables.jobs.on(node) {
		if job.Placements[0].Released && job.Placements[0].Node == node {
			return true
		}
	}
	return false
}

// powerNode makes one step of powering a node down or up. The last step up is its agent's registration. A node stays
// powering down until that command has ended, so the command never meets a job.
func (e *entry) powerNode(node *core.Node, next core.PowerState, undrain bool) error {
	now, requested, allowed := node.Power.State, node.Power.Request == core.PowerDown, false
	switch next {
	case core.PoweringDown:
		idle := now == "" && node.Jobs == 0 && node.Claim.Check == "" && node.Power.Reboot.By == "" && !e.awaitsReport(node.Name)
		allowed = idle || now == core.PoweringUp || now == core.PoweredDown && requested
	case core.PoweredDown:
		allowed = (now == core.PoweringDown || now == core.PoweringUp) && !e.commandPending(node)
	case core.PoweringUp:
		allowed = now == core.PoweredDown
	}
	if !allowed {
		return core.Refuse(core.Conflict, "power_state_conflict", node.Name, next)
	}
	node = e.editNode(node.Name)
	e.setPower(node, next)
	e.setDown(node, false, "")
	if next == core.PoweringDown && (undrain || requested && !node.SetDown) {
		return e.drainNode(core.DrainNode{Name: node.Name})
	}
	return nil
}

// addPowerCall queues the command of a step that its nodes have just taken.
func (e *entry) addPowerCall(call core.CommandCall, step core.PowerState) {
	if !e.has(feature.OperatorActions) {
		e.addCall(call)
		return
	}
	call.Power = step
	id := e.addCall(call)
	names, _ := core.ExpandHosts(call.Nodes) // FoldHosts has made the list
	for _, name := range names {
		e.editNode(name).Power.Call = id
	}
}

// endPowerCall notes on its nodes that a run has ended.
func (e *entry) endPowerCall(call *core.CommandCall) {
	if call.Power == "" {
		return
	}
	names, _ := core.ExpandHosts(call.Nodes)
	for _, name := range names {
		if node := e.node(name); node == nil || node.Power.Call != call.ID {
			continue
		}
		node := e.editNode(name)
		node.Power.Call = ""
		if node.Power.Request == core.PowerResume {
			e.setPower(node, core.PoweredDown)
		}
	}
}

func (e *entry) wantNodes(c core.WantNodes) {
	for i, name := range c.Names {
		switch node := e.node(name); {
		case node == nil:
			continue
		case node.Power.State == core.PoweringDown || node.Power.State == core.PoweredDown:
			e.editNode(name).Power.Wanted = true
		case node.Power.State == "" && node.Jobs == 0:
			power := &e.editNode(name).Power
			power.Wanted, power.Since = true, e.at
		default:
			continue
		}
		if i < len(c.Jobs) {
			e.editNode(name).Power.Job = c.Jobs[i]
		}
	}
}

// Wanted reports whether a job has asked for a node, and still waits.
func (v *View) Wanted(node *core.Node) bool {
	if !node.Power.Wanted || node.Power.Job == 0 {
		return node.Power.Wanted
	}
	job := v.Job(node.Power.Job)
	return job != nil && job.State == core.JobPending
}

// wake is called when the agent of a staged node registers, or is heard while the node is powering up.
func (e *entry) wake(node *core.Node, agent string) {
	switch power := node.Power; {
	case power.State == core.PoweredDown || power.State == core.PoweringUp:
		e.setPower(node, "")
	case power.State == core.PoweringDown && e.unmanaged(): // no automation will take the next step
		e.setPower(node, "")
	case power.State == core.Rebooting && agent != node.Agent:
		e.endReboot(node)
		if power.Reboot.Next != "" {
			drain := power.Reboot.Next == core.RebootThenDrain
			must(e.drainNode(core.DrainNode{Name: node.Name, Drain: drain, Reason: power.Reboot.Reason, By: power.Reboot.By}))
		}
	}
}

func (e *entry) rebootNodes(c core.RebootNodes) error {
	for _, name := range c.Names {
		switch node := e.node(name); {
		case node == nil:
			return core.Refuse(core.NotFound, "node_not_found", name)
		case node.Power.State != "":
			return core.Refuse(core.Conflict, "node_state_conflict", name, node.Power.State)
		}
	}
	c.Reboot.By, c.Reboot.Reason = shorten(c.Reboot.By, core.MaxNameBytes), shorten(c.Reboot.Reason, maxMessageBytes)
	if c.Cancel {
		c.Reboot = core.Reboot{}
	}
	for _, name := range c.Names {
		e.editNode(name).Power.Reboot = c.Reboot
	}
	return nil
}

// startDueReboot reboots a staged node that has asked for it and is idle.
func (e *entry) startDueReboot(node *core.Node) {
	if node.Power.Reboot.By != "" && node.Power.State == "" && node.Jobs == 0 {
		e.setPower(node, core.Rebooting)
		e.addPowerCall(core.CommandCall{Command: core.RebootCommand, Nodes: node.Name, OnNode: true, Agent: node.Agent}, core.Rebooting)
	}
}

func (e *entry) endReboot(node *core.Node) {
	e.setPower(node, "")
	node.Power.Reboot = core.Reboot{}
}

// failReboot drains a node whose reboot command failed, unless it has come back since.
func (e *entry) failReboot(call *core.CommandCall, why string) {
	if node := e.node(call.Nodes); node != nil && node.Power.State == core.Rebooting && node.Agent == call.Agent {
		by := node.Power.Reboot.By
		e.endReboot(e.editNode(node.Name))
		if !node.Drain || node.DrainedBy == by {
			must(e.drainNode(core.DrainNode{Name: node.Name, Drain: true, Reason: "reboot failed: " + why, By: by}))
		}
	}
}

// declareCloudNodes makes the nodes that have never registered match the specification.
func (e *entry) declareCloudNodes() {
	declared := map[string]bool{}
	for _, list := range e.rules.Spec().Nodes {
		if list.Cloud == (core.CloudNode{}) {
			continue
		}
		names, _ := core.ExpandHosts(list.Nodes) // the specification is valid
		gres, _ := core.ParseGres(list.Cloud.Gres)
		for _, name := range names {
			known := e.node(name)
			if declared[name] = true; known != nil && !known.RegisteredAt.IsZero() {
				continue
			}
			node := e.editNode(name)
			node.Capacity, node.Labels = core.Resources{CPUs: list.Cloud.CPUs, MemoryMiB: list.Cloud.MemoryMiB, Gres: gres}.Divided(), nil
			if list.Cloud.Threads > 1 {
				node.Labels = map[string]string{core.LabelThreads: fmt.Sprint(list.Cloud.Threads)}
			}
			if known == nil {
				e.setPower(node, core.PoweredDown)
				e.applyPendingDrain(name)
			}
		}
	}
	gone := slices.DeleteFunc(e.allNodes(), func(n *core.Node) bool {
		return declared[n.Name] || !n.Power.Asleep() || !n.RegisteredAt.IsZero()
	})
	for _, node := range gone {
		e.tables.nodes.remove(node.Name)
		e.wrote(node, nil)
	}
}
