package activation

import (
	"context"
	"maps"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// slotKey names a slot of the state.
type slotKey struct {
	kind core.PluginKind
	name string
}

// slotState is where the guest of one slot sits. The room's mu guards it.
type slotState struct {
	guest      *guest          // nil: none
	activation core.Activation // whose work the guest does
	resetIndex uint64          // the slot's ResetIndex when the circuit was last closed

	failure *loadFailure // nil: nothing is known against what the slot wants
}

// loadFailure is why a slot's activation is not at work here.
type loadFailure struct {
	index, resetIndex uint64 // of the activation, and of the slot then
	at                time.Time
	delay             time.Duration // until the next attempt
	err               error
	activation        *core.Activation
}

// appliesTo reports whether the failure is still the answer to a slot.
func (f *loadFailure) appliesTo(slot *core.PluginSlot) bool {
	return f != nil && f.index == slot.Active.Index && f.resetIndex == slot.ResetIndex
}

// runsOnControllers reports whether the guest of an activation runs on controllers. Those of other
// checks run on agents.
func runsOnControllers(kind core.PluginKind, a *core.Activation) bool {
	return kind != core.PluginCheck || a != nil && a.Routine.On == core.CheckOnLeader
}

// controllerSlots returns the slots whose guests run on controllers.
func controllerSlots(view *state.View) (slots []*core.PluginSlot) {
	for _, kind := range core.PluginKinds() {
		for _, slot := range view.PluginSlots(kind) {
			if runsOnControllers(kind, slot.Active) {
				slots = append(slots, slot)
			}
		}
	}
	return slots
}

// reconcile gives each slot of the newest view its guest where one is ready. It returns that
// view and the slots for which a guest is to be prepared.
func (r *Registry) reconcile() (view *state.View, missing []*core.PluginSlot) {
	r.mu.Lock()
	view = r.config.View() // under the lock, so that no older one comes after a newer
	// So it is after nearly every entry, and for nearly every job that is submitted.
	if r.upToDate && r.edition == view.PluginSlotsEdition() {
		r.mu.Unlock()
		return view, nil
	}
	r.edition, r.upToDate, r.ruleSlots = view.PluginSlotsEdition(), true, view.ActiveSlots(core.PluginAdmission)
	r.loading, r.gateSlots = nil, view.PluginSlots(core.PluginGate)
	var idle []*guest
	moved := false
	lost := maps.Clone(r.slots)
	for _, slot := range controllerSlots(view) {
		s := r.stateOf(slot)
		delete(lost, slotKey{slot.Kind, slot.Name})
		before := s.guest
		gone, done := r.reconcileSlot(s, slot)
		idle = append(idle, gone...)
		moved = moved || s.guest != before
		r.upToDate = r.upToDate && done
		switch {
		case done:
		case !s.failure.appliesTo(slot):
			r.loading, missing = append(r.loading, slot), append(missing, slot)
		case time.Since(s.failure.at) >= s.failure.delay:
			missing = append(missing, slot)
		}
		r.applyReset(s, slot)
	}
	for at, s := range lost { // a restored state may not have the slot, a check may run on agents now
		moved = moved || s.guest != nil
		idle = append(idle, r.deactivate(s)...)
		delete(r.slots, at)
	}
	if moved {
		r.notifyChanged()
	}
	r.mu.Unlock()
	closeAll(context.Background(), idle)
	return view, missing
}

// stateOf returns the seat of a slot. r.mu is held.
func (r *Registry) stateOf(slot *core.PluginSlot) *slotState {
	at := slotKey{slot.Kind, slot.Name}
	s := r.slots[at]
	if s == nil {
		s = &slotState{}
		r.slots[at] = s
	}
	return s
}

// reconcileSlot seats what a slot wants. It returns the guests to close, and whether the slot
// has what it wants. r.mu is held.
func (r *Registry) reconcileSlot(s *slotState, slot *core.PluginSlot) (idle []*guest, done bool) {
	a := slot.Active
	if a == nil {
		s.failure = nil
		return r.deactivate(s), true
	}
	if s.guest != nil && s.activation.Index == a.Index && s.guest.key == keyOf(a) { // a restored state counts anew
		return nil, true
	}
	next := s.guest
	if next == nil || next.key != keyOf(a) {
		if next = r.removeSpare(func(g *guest) bool { return g.tested && g.key == keyOf(a) }); next == nil {
			return nil, false
		}
		idle = r.deactivate(s)
	}
	next.plugin.Reset()
	s.guest, s.activation, s.resetIndex, s.failure = next, *a, slot.ResetIndex, nil
	r.log.Info("plugin activated", "plugin", a.Name, "plugin_version", a.Version, "index", a.Index)
	return idle, true
}

// deactivate makes a seat's guest a spare. r.mu is held.
func (r *Registry) deactivate(s *slotState) (idle []*guest) {
	if s.guest == nil {
		return nil
	}
	g := s.guest
	s.guest, s.activation, g.tested = nil, core.Activation{}, false
	return r.addSpare(g)
}

// applyReset does what an operator asked for with reset. r.mu is held.
func (r *Registry) applyReset(s *slotState, slot *core.PluginSlot) {
	if slot.Kind == core.PluginPolicy && slot.Name == "" && slot.ResetIndex != r.localResetIndex {
		r.localResetIndex = slot.ResetIndex
		for _, policy := range r.config.Standby {
			policy.Reset()
		}
	}
	if s.guest != nil && slot.ResetIndex != s.resetIndex {
		s.resetIndex = slot.ResetIndex
		s.guest.plugin.Reset()
	}
}

// recordFailure notes why a slot's activation is not at work, and reports whether that is news.
func (r *Registry) recordFailure(slot *core.PluginSlot, err error) (news bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.stateOf(slot)
	news = !s.failure.appliesTo(slot) || s.failure.err.Error() != err.Error()
	delay := firstRetry
	if s.failure.appliesTo(slot) {
		delay = min(2*s.failure.delay, lastRetry)
	}
	s.failure = &loadFailure{index: slot.Active.Index, resetIndex: slot.ResetIndex, at: time.Now(), delay: delay, err: err, activation: slot.Active}
	r.notifyChanged()
	return news
}
