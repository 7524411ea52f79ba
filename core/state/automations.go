package state

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// followAutomation gives a slot a position in the events when it is filled, and skips all that it has left pending
// when it is emptied. A new version or configuration continues where the last one stopped.
func (e *entry) followAutomation(slot *core.PluginSlot) {
	cursor := tableCursors.get(e.txn, []byte(slot.Name))
	switch {
	case slot.Active != nil && cursor == nil:
		tableCursors.put(e.txn, &core.EventCursor{Slot: slot.Name, Next: nextEvent(e.txn)})
	case slot.Active == nil && cursor != nil:
		tableCursors.remove(e.txn, cursor)
		e.dropCalls(e.callsOf(slot.Name), core.PluginUserPrefix+slot.Name)
		e.dropAllowances(slot.Name)
	}
}

// restartAutomations drops the events and commands of a restored state, and tells its automations that events are
// lost. From feature.RestoredWork on, keepWork replaces it.
func (e *entry) restartAutomations() {
	tableCalls.removeAll(e.txn, nil)
	next := nextEvent(e.txn)
	for _, cursor := range tableCursors.list(e.txn, nil) {
		tableCursors.put(e.txn, &core.EventCursor{Slot: cursor.Slot, Next: next})
		e.events = []core.AutomationEvent{{Kind: core.EventLost}}
	}
}

// Granted reports whether an active automation may take a kind of action.
func (v *View) Granted(action string) bool { return granted(v.read(), action) }

func granted(txn *memdb.Txn, action string) bool {
	slots := tableSlots.list(txn, slotKey(core.PluginAutomation, ""))
	return slices.ContainsFunc(slots, func(s *core.PluginSlot) bool {
		return s.Name != core.ShadowSlot && s.Active != nil && slices.Contains(s.Active.Grants, "action:"+action)
	})
}

// actor is the automation whose actions are being applied.
type actor struct {
	*core.Activation
	user         string
	cursor       *core.EventCursor // as the entry will leave it
	calls, bytes int               // of its unfinished commands
	submitted    *core.Job         // by the action that is being applied
	drains       *Drains           // nil until needed
}

func (e *entry) applyActions(c core.ApplyActions) error {
	slot := e.slot(core.PluginAutomation, c.Slot)
	cursor := tableCursors.get(e.txn, []byte(c.Slot))
	switch {
	case slot == nil || slot.Active == nil || slot.Active.Index != c.Activation || cursor.Next != c.From:
		return core.Refuse(core.Conflict, "automation_changed", c.Slot)
	case c.To < c.From || c.To > nextEvent(e.txn) || c.Slot == core.ShadowSlot && len(c.Actions)+len(c.State) > 0:
		return core.Refuse(core.Invalid, "automation_position_invalid", c.Slot)
	}
	if err := e.checkStates(c.State); err != nil {
		return err
	}
	e.writeStates(c.State)
	by := e.actor(slot)
	by.cursor = &core.EventCursor{Slot: c.Slot, Next: c.To, Warning: cursor.Warning}
	for i := range c.Actions {
		e.audit(by, &c.Actions[i], e.act(by, &c.Actions[i]))
	}
	tableCursors.put(e.txn, by.cursor)
	e.releaseSeenEnds(c)
	return nil
}

func (e *entry) actor(slot *core.PluginSlot) *actor {
	by := &actor{Activation: slot.Active, user: core.PluginUserPrefix + slot.Name}
	for _, call := range e.callsOf(slot.Name) {
		if call.Command != core.EndCommand {
			by.calls, by.bytes = by.calls+1, by.bytes+len(call.Stdin)
		}
	}
	return by
}

// TryActions returns the state as an active automation's actions would leave it, and the refusal of the last one.
func (v *View) TryActions(slot string, actions []core.Action, at time.Time) (_ *View, refusal error) {
	e := v.trial(at)
	refusal = e.tryActions(slot, actions)
	return newView(e.commit()), refusal
}

// tryActions applies actions without auditing them, and returns the refusal of the last one.
func (e *entry) tryActions(slot string, actions []core.Action) (refusal error) {
	by := e.actor(e.slot(core.PluginAutomation, slot))
	by.cursor = &core.EventCursor{}
	for i := range actions {
		refusal = e.act(by, &actions[i])
	}
	return refusal
}

// act applies one action, or returns why all or part of it was refused.
func (e *entry) act(by *actor, a *core.Action) error {
	for _, grant := range a.Grants() {
		if !slices.Contains(by.Grants, grant) {
			return core.Refuse(core.Denied, "grant_missing", grant)
		}
	}
	if a.Refusal != (core.Message{}) {
		return core.Relay(core.Invalid, a.Refusal.String(), a.Refusal)
	}
	switch current := e.has(feature.OperatorActions); {
	case current && a.Kind == core.ActionWarn:
		by.cursor.Warning = shorten(a.Reason, maxMessageBytes)
		return nil
	case current && a.Submit != nil:
		return e.submitFor(by, a)
	}
	switch a.Kind {
	case core.ActionRun:
		return e.runCommand(by, a, a.Nodes)
	case core.ActionAllow:
		return e.allow(by, a)
	case core.ActionDrain, core.ActionResume, core.ActionPower, core.ActionReboot:
		return e.actOnNodes(by, a)
	}
	return e.actOnJob(by, a)
}

// audit records an action under the automation's name, and tells the automation of a refusal.
func (e *entry) audit(by *actor, a *core.Action, refusal error) {
	if a.Kind == core.ActionAllow && a.Holder != "" && refusal == nil { // these follow every job and the decay
		return
	}
	event := core.AuditEvent{User: by.user, From: by.PluginRef.String(), Call: "Automation." + a.Kind, Target: a.Describe()}
	if job := by.submitted; job != nil {
		event.Target = strings.Join([]string{event.Target, "new_job=" + job.DisplayID(), "user=" + job.Spec.User}, " ")
		by.submitted = nil
	}
	event.Automatic, event.Coded = true, core.MessageOf(refusal)
	if refusal != nil {
		reason, coded := e.worded(event.Coded)
		nodes := core.FoldHosts(a.Nodes)
		if len(nodes) > maxMessageBytes { // events are kept in great numbers
			nodes = ""
		}
		e.events = append(e.events, core.AutomationEvent{
			Kind: core.EventRefused, Slot: by.Name, Tag: a.Tag, Job: a.Job, Attempt: a.Attempt, Nodes: nodes,
			Reason: reason, Coded: coded,
		})
	}
	e.recordEvents([]core.AuditEvent{event})
}

// actOnNodes applies an action to those of its nodes that allow it, and returns the first refusal.
func (e *entry) actOnNodes(by *actor, a *core.Action) (refusal error) {
	if a.Command != "" {
		if err := by.hasRoom(a, len(a.Nodes)); err != nil {
			return err
		}
	}
	var done []string
	for _, name := range a.Nodes {
		err := core.Refuse(core.NotFound, "node_not_found", name)
		if node := e.node(name); node != nil {
			err = e.actOnNode(by, a, node)
		}
		if refusal = cmp.Or(refusal, err); err == nil {
			done = append(done, name)
		}
	}
	if a.Command != "" && len(done) > 0 {
		return cmp.Or(e.runCommand(by, a, done), refusal)
	}
	return refusal
}

// mayDrain counts a node against the drain limit. A node that the same call resumes still counts.
func (e *entry) mayDrain(by *actor, node *core.Node) bool {
	if by.drains == nil {
		by.drains = new(e.drains())
	}
	return by.drains.Add(node)
}

func (e *entry) actOnNode(by *actor, a *core.Action, node *core.Node) error {
	switch {
	case a.Kind == core.ActionPower:
		return e.powerNode(node, a.Power, a.Undrain)
	case a.Kind == core.ActionResume && node.DrainedBy != by.user:
		return core.Refuse(core.Conflict, "drain_not_owned", node.Name)
	case a.Kind == core.ActionResume:
		return e.drainNode(core.DrainNode{Name: node.Name})
	case a.Kind == core.ActionDrain && node.Drain && node.DrainedBy != by.user:
		return core.Refuse(core.Conflict, "node_already_drained", node.Name, node.DrainedBy)
	case !e.mayDrain(by, node):
		return core.Refuse(core.Exhausted, "drain_limit_reached", node.Name)
	case a.Kind == core.ActionDrain:
		return e.drainNode(core.DrainNode{Name: node.Name, Drain: true, Reason: a.Reason, By: by.user})
	}
	return e.rebootNodes(core.RebootNodes{Names: []string{node.Name}, Reboot: core.Reboot{By: by.user, Reason: a.Reason, ASAP: true}})
}
