package activation

import (
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
)

// ForSimulation returns a Registry whose Admit calls these configured admission rules, in order and on a simulated
// clock. It needs neither Run nor Close, and the caller closes the rules.
func ForSimulation(view func() *state.View, clock func() time.Time, admissions []*plugin.Plugin) *Registry {
	r := New(Config{View: view, Logger: hclog.NewNullLogger()})
	r.clock, r.simulated = clock, []rule{}
	for _, p := range admissions {
		ref := core.PluginRef{Name: p.Manifest().Name, Version: p.Manifest().Version}
		r.simulated = append(r.simulated, rule{activation: core.Activation{PluginRef: ref}, guest: &guest{plugin: p}, release: func() {}})
	}
	return r
}
