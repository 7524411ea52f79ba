package activation

import (
	"context"
	"maps"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// place names a slot of the state.
type place struct {
	kind core.PluginKind
	name string
}

// seat is where the guest of one slot sits. The room's mu guards it.
type seat struct {
	guest *guest          // nil: none
	at    core.Activation // whose work the guest does
	reset uint64          // the slot's ResetIndex when the circuit was last closed

	failed *failure // nil: nothing is known against what the slot wants
}

// failure is why a slot's activation is not at work here.
type failure struct {
	index, reset uint64 // of the activation, and of the slot then
	at           time.Time
	delay        time.Duration // until the next attempt
	err          error
	active       *core.Activation
}

// holds reports whether the failure is still the answer to a slot.
func (f *failure) holds(slot *core.PluginSlot) bool {
	return f != nil && f.index == slot.Active.Index && f.reset == slot.ResetIndex
}

// seated reports whether the guest of an activation runs on controllers. Those of other
// checks run on agents.
func seated(kind core.PluginKind, a *core.Activation) bool {
	return kind != core.PluginCheck || a != nil && a.Routine.On == core.CheckOnLeader
}

// slotsOf returns the slots whose guests run on controllers.
func slotsOf(view *state.View) (slots []*core.PluginSlot) {
	for _, kind := range core.PluginKinds() {
		for _, slot := range view.PluginSlots(kind) {
			if seated(kind, slot.Active) {
				slots = append(slots, slot)
			}
		}
	}
	return slots
}

// seat gives each slot of the newest view its guest where one is ready. It returns that
// view and the slots for which a guest is to be prepared.
func (r *Room) seat() (view *state.View, missing []*core.PluginSlot) {
	r.mu.Lock()
	view = r.config.View() // under the lock, so that no older one comes after a newer
	// So it is after nearly every entry, and for nearly every job that is submitted.
	if r.settled && r.edition == view.PluginSlotsEdition() {
		r.mu.Unlock()
		return view, nil
	}
	r.edition, r.settled, r.ruleSlots = view.PluginSlotsEdition(), true, view.ActiveSlots(core.PluginAdmission)
	r.loading, r.gateSlots = nil, view.PluginSlots(core.PluginGate)
	var idle []*guest
	moved := false
	lost := maps.Clone(r.seats)
	for _, slot := range slotsOf(view) {
		s := r.seatOf(slot)
		delete(lost, place{slot.Kind, slot.Name})
		before := s.guest
		gone, done := r.fill(s, slot)
		idle = append(idle, gone...)
		moved = moved || s.guest != before
		r.settled = r.settled && done
		switch {
		case done:
		case !s.failed.holds(slot):
			r.loading, missing = append(r.loading, slot), append(missing, slot)
		case time.Since(s.failed.at) >= s.failed.delay:
			missing = append(missing, slot)
		}
		r.closeCircuits(s, slot)
	}
	for at, s := range lost { // a restored state may not have the slot, a check may run on agents now
		moved = moved || s.guest != nil
		idle = append(idle, r.vacate(s)...)
		delete(r.seats, at)
	}
	if moved {
		r.tell()
	}
	r.mu.Unlock()
	closeAll(context.Background(), idle)
	return view, missing
}

// seatOf returns the seat of a slot. r.mu is held.
func (r *Room) seatOf(slot *core.PluginSlot) *seat {
	at := place{slot.Kind, slot.Name}
	s := r.seats[at]
	if s == nil {
		s = &seat{}
		r.seats[at] = s
	}
	return s
}

// fill seats what a slot wants. It returns the guests to close, and whether the slot
// has what it wants. r.mu is held.
func (r *Room) fill(s *seat, slot *core.PluginSlot) (idle []*guest, done bool) {
	a := slot.Active
	if a == nil {
		s.failed = nil
		return r.vacate(s), true
	}
	if s.guest != nil && s.at.Index == a.Index && s.guest.key == keyOf(a) { // a restored state counts anew
		return nil, true
	}
	next := s.guest
	if next == nil || next.key != keyOf(a) {
		if next = r.pick(func(g *guest) bool { return g.rehearsed && g.key == keyOf(a) }); next == nil {
			return nil, false
		}
		idle = r.vacate(s)
	}
	next.plugin.Reset()
	s.guest, s.at, s.reset, s.failed = next, *a, slot.ResetIndex, nil
	r.log.Info("plugin activated", "plugin", a.Name, "plugin_version", a.Version, "index", a.Index)
	return idle, true
}

// vacate makes a seat's guest a spare. r.mu is held.
func (r *Room) vacate(s *seat) (idle []*guest) {
	if s.guest == nil {
		return nil
	}
	g := s.guest
	s.guest, s.at, g.rehearsed = nil, core.Activation{}, false
	return r.keep(g)
}

// closeCircuits does what an operator asked for with reset. r.mu is held.
func (r *Room) closeCircuits(s *seat, slot *core.PluginSlot) {
	if slot.Kind == core.PluginPolicy && slot.Name == "" && slot.ResetIndex != r.reset {
		r.reset = slot.ResetIndex
		for _, policy := range r.config.Standby {
			policy.Reset()
		}
	}
	if s.guest != nil && slot.ResetIndex != s.reset {
		s.reset = slot.ResetIndex
		s.guest.plugin.Reset()
	}
}

// fail notes why a slot's activation is not at work, and reports whether that is news.
func (r *Room) fail(slot *core.PluginSlot, err error) (news bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.seatOf(slot)
	news = !s.failed.holds(slot) || s.failed.err.Error() != err.Error()
	delay := firstRetry
	if s.failed.holds(slot) {
		delay = min(2*s.failed.delay, lastRetry)
	}
	s.failed = &failure{index: slot.Active.Index, reset: slot.ResetIndex, at: time.Now(), delay: delay, err: err, active: slot.Active}
	r.tell()
	return news
}
