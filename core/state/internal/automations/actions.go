// Package automations applies the actions of automations within their grants, and the results of their commands.
package automations

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/nodes"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
	"github.com/rowelhq/rowel/core/state/internal/queue"
	"github.com/rowelhq/rowel/core/state/internal/receipts"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// Specs changes the specification.
type Specs interface {
	RemoveBlock(key core.BlockKey, by string) error
}

// Executor is this part of the state machine for one log entry.
type Executor struct {
	*db.Tx
	Jobs     *lifecycle.Jobs
	Nodes    *nodes.Manager
	Outbox   *outbox.Outbox
	Plugins  *plugins.Registry
	Queue    *queue.Queue
	Receipts *receipts.Log
	Specs    Specs
	Usage    *usage.Ledger

	Activated []string // the slots that this entry has filled
}

// FollowAutomation gives a slot a position in the events when it is filled, and skips all that it has left pending
// when it is emptied. A new version or configuration continues where the last one stopped.
func (e *Executor) FollowAutomation(slot *core.PluginSlot) {
	cursor := db.Cursors.Get(e.Txn, []byte(slot.Name))
	switch {
	case slot.Active != nil && cursor == nil:
		db.Cursors.Put(e.Txn, &core.EventCursor{Slot: slot.Name, Next: outbox.NextEvent(e.Txn)})
		e.Activated = append(e.Activated, slot.Name)
	case slot.Active == nil && cursor != nil:
		db.Cursors.Remove(e.Txn, cursor)
		e.dropCalls(e.Outbox.CallsOf(slot.Name), core.PluginUserPrefix+slot.Name)
		e.Usage.DropAllowances(slot.Name)
	}
}

// actor is the automation whose actions are being applied.
type actor struct {
	*core.Activation
	user         string
	cursor       *core.EventCursor // as the entry will leave it
	calls, bytes int               // of its unfinished commands
	submitted    *core.Job         // by the action that is being applied
	drains       *nodes.Drains     // nil until needed
}

// ApplyActions applies one call's state changes and actions, and advances its cursor. A refused action stops no other.
func (e *Executor) ApplyActions(c core.ApplyActions) error {
	slot := e.Plugins.Slot(core.PluginAutomation, c.Slot)
	cursor := db.Cursors.Get(e.Txn, []byte(c.Slot))
	switch {
	case slot == nil || slot.Active == nil || slot.Active.Index != c.Activation || cursor.Next != c.From:
		return core.Refuse(core.Conflict, "automation_changed", c.Slot)
	case c.To < c.From || c.To > outbox.NextEvent(e.Txn) || c.Slot == core.ShadowSlot && len(c.Actions)+len(c.State) > 0:
		return core.Refuse(core.Invalid, "automation_position_invalid", c.Slot)
	}
	if err := e.Plugins.CheckStates(c.State); err != nil {
		return err
	}
	e.Plugins.WriteStates(c.State)
	by := e.actor(slot)
	by.cursor = &core.EventCursor{Slot: c.Slot, Next: c.To, Warning: cursor.Warning}
	for i := range c.Actions {
		e.audit(by, &c.Actions[i], e.act(by, &c.Actions[i]))
	}
	db.Cursors.Put(e.Txn, by.cursor)
	e.releaseSeenEnds(c)
	return nil
}

func (e *Executor) actor(slot *core.PluginSlot) *actor {
	by := &actor{Activation: slot.Active, user: core.PluginUserPrefix + slot.Name}
	for _, call := range e.Outbox.CallsOf(slot.Name) {
		if call.Command != core.EndCommand {
			by.calls, by.bytes = by.calls+1, by.bytes+len(call.Stdin)
		}
	}
	return by
}

// TryActions applies actions without auditing them, and returns the refusal of the last one.
func (e *Executor) TryActions(slot string, actions []core.Action) (refusal error) {
	by := e.actor(e.Plugins.Slot(core.PluginAutomation, slot))
	by.cursor = &core.EventCursor{}
	for i := range actions {
		refusal = e.act(by, &actions[i])
	}
	return refusal
}

// act applies one action, or returns why all or part of it was refused.
func (e *Executor) act(by *actor, a *core.Action) error {
	for _, grant := range a.Grants() {
		if !slices.Contains(by.Grants, grant) {
			return core.Refuse(core.Denied, "grant_missing", grant)
		}
	}
	if a.Refusal != (core.Message{}) {
		return core.Relay(core.Invalid, a.Refusal.String(), a.Refusal)
	}
	switch current := e.Has(feature.OperatorActions); {
	case current && a.Kind == core.ActionWarn:
		by.cursor.Warning = db.Shorten(a.Reason, db.MaxMessageBytes)
		return nil
	case current && a.Submit != nil:
		return e.submitFor(by, a)
	case a.Kind == core.ActionEndReservation && e.Has(feature.ReservationActions):
		return e.endReservation(by, a.Reservation)
	case a.Kind == core.ActionCheck && e.Has(feature.Failures):
		return e.checkNodes(by, a)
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
func (e *Executor) audit(by *actor, a *core.Action, refusal error) {
	if a.Kind == core.ActionAllow && a.Holder != "" && refusal == nil { // these follow every job and the decay
		return
	}
	if a.Kind == core.ActionCheck && refusal == nil { // these follow every failed job, and change nothing
		return
	}
	if a.Kind == core.ActionBlame && len(a.Nodes) == 0 && refusal == nil { // the job's record has it
		return
	}
	event := core.AuditEvent{User: by.user, From: by.PluginRef.String(), Call: "Automation." + a.Kind, Target: a.Describe()}
	if job := by.submitted; job != nil {
		event.Target = strings.Join([]string{event.Target, "new_job=" + job.DisplayID(), "user=" + job.Spec.User}, " ")
		by.submitted = nil
	}
	event.Automatic, event.Coded = true, core.MessageOf(refusal)
	if refusal != nil {
		reason, coded := e.StoredMessage(event.Coded)
		nodes := core.FoldHosts(a.Nodes)
		if len(nodes) > db.MaxMessageBytes { // events are kept in great numbers
			nodes = ""
		}
		e.Events = append(e.Events, core.AutomationEvent{
			Kind: core.EventRefused, Slot: by.Name, Tag: a.Tag, Job: a.Job, Attempt: a.Attempt, Nodes: nodes,
			Reason: reason, Coded: coded,
		})
	}
	e.Receipts.RecordEvents([]core.AuditEvent{event})
}

// actOnNodes applies an action to those of its nodes that allow it, and returns the first refusal.
func (e *Executor) actOnNodes(by *actor, a *core.Action) (refusal error) {
	if a.Command != "" {
		if err := by.hasRoom(a, len(a.Nodes)); err != nil {
			return err
		}
	}
	var done []string
	for _, name := range a.Nodes {
		err := core.Refuse(core.NotFound, "node_not_found", name)
		if node := e.Node(name); node != nil {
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
func (e *Executor) mayDrain(by *actor, node *core.Node) bool {
	if by.drains == nil {
		by.drains = new(e.Nodes.Drains())
	}
	return by.drains.Add(node)
}

func (e *Executor) actOnNode(by *actor, a *core.Action, node *core.Node) error {
	switch {
	case a.Kind == core.ActionPower && core.PowerRequest(a.Power) == core.PowerDown && e.Has(feature.NodeNotes):
		e.Nodes.RequestDownWhenIdle(node)
		return nil
	case a.Kind == core.ActionPower:
		return e.Nodes.PowerNode(node, a.Power, a.Undrain)
	case a.Kind == core.ActionResume && node.DrainedBy != by.user:
		return core.Refuse(core.Conflict, "drain_not_owned", node.Name)
	case a.Kind == core.ActionResume:
		return e.Nodes.Drain(core.DrainNode{Name: node.Name})
	case a.Kind == core.ActionDrain && node.HasLastingDrain() && node.DrainedBy != by.user:
		return core.Refuse(core.Conflict, "node_already_drained", node.Name, node.DrainedBy)
	case !e.mayDrain(by, node):
		return core.Refuse(core.Exhausted, "drain_limit_reached", node.Name)
	case a.Kind == core.ActionDrain:
		return e.Nodes.Drain(core.DrainNode{Name: node.Name, Drain: true, Reason: a.Reason, By: by.user})
	}
	return e.Nodes.Reboot(core.RebootNodes{Names: []string{node.Name}, Reboot: core.Reboot{By: by.user, Reason: a.Reason, ASAP: true}})
}

// endReservation deletes an advance reservation in which no job runs.
func (e *Executor) endReservation(by *actor, name string) error {
	e.Flush()
	if !slices.ContainsFunc(e.Rules.Spec().Reservations, func(r core.Reservation) bool { return r.Name == name }) {
		return core.Refuse(core.NotFound, "reservation_not_found", name)
	}
	for job := range e.Tables.Jobs.In(db.PhaseAllocated) {
		if job.Spec.On().Reservation == name {
			return core.Refuse(core.Conflict, "reservation_has_running_job", name, job.DisplayID())
		}
	}
	return e.Specs.RemoveBlock(core.BlockKey{Kind: core.BlockReservation, Name: name}, by.user)
}

// maxAllowance keeps sums of allowances from overflowing.
const maxAllowance = 1 << 60

// allow changes an allowance, which belongs to the automation that created it.
func (e *Executor) allow(by *actor, a *core.Action) error {
	next := core.Allowance{Account: a.Account, Resource: a.Resource, Slot: by.Name}
	exists := e.Rules.HasAccount(a.Account) && cluster.IsAllowanceResource(a.Resource)
	if a.Holder != "" {
		next.Account, next.Holder, exists = "", a.Holder, e.Rules.Holder(a.Holder).Minutes.Of(a.Resource) >= 0
	}
	known := db.Allowances.Get(e.Txn, db.AllowanceKey(&next))
	switch {
	case known != nil && known.Slot != by.Name:
		return core.Refuse(core.Conflict, "allowance_owned", a.Resource, cmp.Or(a.Holder, a.Account), known.Slot)
	case known != nil && a.Remove:
		db.Allowances.Remove(e.Txn, known)
		return nil
	case a.Holder != "" && (a.Remove || !exists):
		return core.Refuse(core.NotFound, "budget_unknown", a.Resource, a.Holder)
	case a.Remove || !exists:
		return core.Refuse(core.NotFound, "allowance_unknown", a.Resource, a.Account)
	case known != nil:
		next.Left = known.Left
	}
	bounded := func(n int64) int64 { return min(max(n, -maxAllowance), maxAllowance) }
	next.Left = bounded(next.Left + bounded(a.Seconds))
	db.Allowances.Put(e.Txn, &next)
	return nil
}
