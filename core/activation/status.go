package activation

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
)

// StandingState is the runtime state of a plugin.
type StandingState = core.PluginState

// The states of a plugin on one controller.
const (
	StandingActive   = core.PluginStateActive
	StandingOpen     = core.PluginStateOpen
	StandingStarting = core.PluginStateStarting
	StandingFailed   = core.PluginStateFailed
	StandingStandby  = core.PluginStateStandby
)

// StandingStates returns every state.
func StandingStates() []StandingState {
	return []StandingState{StandingActive, StandingOpen, StandingStarting, StandingFailed, StandingStandby}
}

// Standing is the status of one plugin on one controller.
type Standing = core.PluginStatus

// Standings returns the status of this controller's plugins: those of the state by slot, then the local policies.
func (r *Registry) Standings() []Standing {
	view := r.config.View()
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []Standing
	deciding := map[*guest]bool{} // the policies that schedule some partition; nil stands for the first local one
	for _, partition := range view.Rules().Spec().Partitions {
		deciding[r.policyFor(partition.Name)] = true
	}
	for _, slot := range controllerSlots(view) {
		if slot.Active != nil {
			all = append(all, r.statusOf(slot, deciding))
		}
	}
	for i, policy := range r.config.Standby {
		s := Standing{Kind: core.PluginPolicy, State: StandingStandby}
		if i == 0 && deciding[nil] {
			s.State = StandingActive
		}
		readStats(&s, policy)
		all = append(all, s)
	}
	return all
}

// statusOf returns the status of a slot's activation. r.mu is held.
func (r *Registry) statusOf(slot *core.PluginSlot, deciding map[*guest]bool) Standing {
	a := slot.Active
	s := Standing{PluginRef: a.PluginRef, Kind: slot.Kind, Slot: slot.Name, Index: a.Index, SHA256: a.SHA256, State: StandingStarting}
	local := r.slots[slotKey{slot.Kind, slot.Name}]
	switch {
	case local == nil:
	case local.guest != nil && local.activation.Index == a.Index:
		s.State = StandingActive
		if slot.Kind == core.PluginPolicy && slot.Name != core.ShadowSlot && !deciding[local.guest] {
			s.State = StandingStandby
		}
		readStats(&s, local.guest.plugin)
	case local.failure.appliesTo(slot):
		s.State, s.Fault, s.FaultAt = StandingFailed, local.failure.err.Error(), local.failure.at
	}
	return s
}

// readStats copies a plugin's statistics into its status.
func readStats(s *Standing, p *plugin.Plugin) {
	stats := p.Stats()
	manifest := p.Manifest()
	s.PluginRef = cmp.Or(s.PluginRef, core.PluginRef{Name: manifest.Name, Version: manifest.Version})
	s.SHA256, s.Calls, s.Last, s.Fuel = p.SHA256(), stats.Cycles, stats.LastDuration, stats.LastFuel
	s.Total, s.Memory = stats.Total, int64(stats.MemoryPages)<<16
	for _, n := range stats.Strikes {
		s.Strikes += n
	}
	if strike := stats.LastStrike; strike != nil {
		s.Fault, s.FaultAt = string(strike.Kind)+": "+strike.Cause, strike.Time
	}
	if stats.Open {
		s.State = StandingOpen
	}
}
