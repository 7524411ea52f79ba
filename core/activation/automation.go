package activation

import (
	"context"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Automation returns the loaded automation of a slot, its activation, and what to call after using it. The plugin
// is nil while none is loaded.
func (r *Room) Automation(slot string) (*plugin.Plugin, core.Activation, func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.seats[place{core.PluginAutomation, slot}]; s != nil && s.guest != nil {
		return s.guest.plugin, s.at, r.hold(s.guest)
	}
	return nil, core.Activation{}, func() {}
}

// rehearseAutomation makes a timer call on an empty cluster, and drops its effects.
func rehearseAutomation(ctx context.Context, p *plugin.Plugin, data *abi.Data) error {
	_, fault, err := p.React(ctx, &abi.AutomationRequest{Now: time.Now().UnixMilli(), Timer: true, Data: data})
	if fault != nil {
		return fmt.Errorf("test call without events: %w", fault)
	}
	return err
}
