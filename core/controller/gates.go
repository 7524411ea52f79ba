package controller

import (
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/scheduler"
)

// TakeGates implements scheduler.Gates.
func (p policies) TakeGates() (gates []scheduler.Gate, done func()) {
	active, done := p.room.Gates()
	for _, g := range active {
		gate := scheduler.Gate{Name: g.Name, Edition: g.Edition, Inputs: g.Inputs, Deny: g.Deny, Call: g.Call}
		if g.Shadow {
			gate.Shadow = func(finding core.ShadowFinding) { p.room.NoteShadow(core.PluginGate, &g.Activation, finding) }
		}
		gates = append(gates, gate)
	}
	return gates, done
}

// gateWarnings describes a gate that does not work, if s is one.
func gateWarnings(s activation.Standing, leading bool) []string {
	switch {
	case s.State == activation.StandingFailed:
		return []string{fmt.Sprintf("gate %s failed to start, so its on_failure applies unless its previous version is loaded: %s; "+
			"roll it back or activate another version", s.PluginRef, s.Fault)}
	case s.State == activation.StandingOpen && leading:
		return []string{fmt.Sprintf("gate %s has failed too often and its circuit breaker is open: its on_failure applies; "+
			"fix it, then run rowel plugin reset %s", s.PluginRef, s.Name)}
	case s.State == activation.StandingStarting && leading:
		return []string{fmt.Sprintf("gate %s is still loading: pending jobs wait for it", s.PluginRef)}
	}
	return nil
}
