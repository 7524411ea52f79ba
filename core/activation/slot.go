package activation

import (
	"context"
	"maps"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// slotKey identifies a slot of the replicated state.
type slotKey struct {
	kind core.PluginKind
	name string
}

// slotState is what this controller has loaded for one slot. The registry's mu guards it.
type slotState struct {
	guest      *guest          // nil: none
	activation core.Activation // under which the guest runs
	resetIndex uint64          // the slot's ResetIndex when the circuit breaker was last reset

	failure *loadFailure // nil unless loading the slot's plugin has failed
}

// loadFailure records why a slot's activation did not load on this controller.
type loadFailure struct {
	index, resetIndex uint64 // of the activation, and the slot's ResetIndex at that time
	at                time.Time
	delay             time.Duration // until the next attempt
	err               error
	activation        *core.Activation
}

// appliesTo reports whether the failure concerns the slot's current activation, and no reset has followed it.
func (f *loadFailure) appliesTo(slot *core.PluginSlot) bool {
	return f != nil && f.index == slot.Active.Index && f.resetIndex == slot.ResetIndex
}

// runsOnControllers reports whether an activation's guest runs on controllers. Most health checks run on agents.
func runsOnControllers(kind core.PluginKind, a *core.Activation) bool {
	return kind != core.PluginCheck || (a != nil && a.Routine.On == core.CheckOnLeader)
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

// reconcile gives each slot of the newest view its guest, if a spare is ready. It returns that view, and the slots
// whose plugins must be loaded.
func (r *Registry) reconcile() (view *state.View, missing []*core.PluginSlot) {
	r.mu.Lock()
	view = r.config.View() // under the lock, so that an older view never follows a newer one
	// The fast path, for nearly every log entry and submission.
	if r.upToDate && r.edition == view.PluginSlotsEdition() {
		r.mu.Unlock()
		return view, nil
	}
	r.edition = view.PluginSlotsEdition()
	r.ruleSlots = view.ActiveSlots(core.PluginAdmission)
	r.gateSlots = view.PluginSlots(core.PluginGate)
	r.upToDate = true
	r.loading = nil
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
			r.loading = append(r.loading, slot)
			missing = append(missing, slot)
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
	r.behind.Store(!r.upToDate)
	if moved {
		r.notifyChanged()
	}
	r.mu.Unlock()
	closeAll(context.Background(), idle)
	return view, missing
}

// stateOf returns the state of a slot, and creates it if necessary. r.mu is held.
func (r *Registry) stateOf(slot *core.PluginSlot) *slotState {
	at := slotKey{slot.Kind, slot.Name}
	s := r.slots[at]
	if s == nil {
		s = &slotState{}
		r.slots[at] = s
	}
	return s
}

// reconcileSlot gives a slot the guest that its activation names. It returns the guests to close, and whether the slot
// is now up to date. r.mu is held.
func (r *Registry) reconcileSlot(s *slotState, slot *core.PluginSlot) (idle []*guest, done bool) {
	a := slot.Active
	if a == nil {
		s.failure = nil
		return r.deactivate(s), true
	}
	if s.guest != nil && s.activation.Index == a.Index && s.guest.key == keyOf(a) { // a restored state may reuse an index
		return nil, true
	}
	next := s.guest
	if next == nil || next.key != keyOf(a) {
		next = r.removeSpare(func(g *guest) bool { return g.tested && g.key == keyOf(a) })
		if next == nil {
			return nil, false
		}
		idle = r.deactivate(s)
	}
	next.plugin.Reset()
	*s = slotState{guest: next, activation: *a, resetIndex: slot.ResetIndex}
	r.log.Info("plugin activated", "plugin", a.Name, "plugin_version", a.Version, "index", a.Index)
	return idle, true
}

// deactivate makes a slot's guest a spare, and returns the guests to close. r.mu is held.
func (r *Registry) deactivate(s *slotState) (idle []*guest) {
	if s.guest == nil {
		return nil
	}
	g := s.guest
	g.tested = false
	s.guest, s.activation = nil, core.Activation{}
	return r.addSpare(g)
}

// applyReset closes the circuit breakers after a "rowel plugin reset". r.mu is held.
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

// recordFailure notes why a slot's plugin did not load, and reports whether the error is new.
func (r *Registry) recordFailure(slot *core.PluginSlot, err error) (isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.stateOf(slot)
	isNew = !s.failure.appliesTo(slot) || s.failure.err.Error() != err.Error()
	delay := firstRetry
	if s.failure.appliesTo(slot) {
		delay = min(2*s.failure.delay, lastRetry)
	}
	s.failure = &loadFailure{index: slot.Active.Index, resetIndex: slot.ResetIndex, at: time.Now(), delay: delay, err: err, activation: slot.Active}
	r.notifyChanged()
	return isNew
}
