package activation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Automation returns the loaded automation of a slot, its activation, and what to call after using it. The plugin
// is nil while none is loaded.
func (r *Registry) Automation(slot string) (*plugin.Plugin, core.Activation, func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.slots[slotKey{core.PluginAutomation, slot}]; s != nil && s.guest != nil {
		return s.guest.plugin, s.activation, r.acquire(s.guest)
	}
	return nil, core.Activation{}, func() {}
}

// CheckPowerOrders returns a Conflict error if every automation that powers nodes is too old to know operators' orders.
func (r *Registry) CheckPowerOrders() (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for at, s := range r.slots {
		isShadow := at == slotKey{core.PluginAutomation, core.ShadowSlot}
		powersNodes := s.guest != nil && slices.Contains(s.activation.Grants, "action:"+core.ActionPower)
		if isShadow || !powersNodes {
			continue
		}
		if s.guest.plugin.KnowsPowerOrders() {
			return nil
		}
		err = core.Refuse(core.Conflict, "power_orders_unknown", s.activation.PluginRef.String())
	}
	return err
}

// testAutomation makes a timer call on an empty cluster, and drops its effects.
func testAutomation(ctx context.Context, p *plugin.Plugin, data *abi.Data) error {
	_, fault, err := p.React(ctx, &abi.AutomationRequest{Now: time.Now().UnixMilli(), Timer: true, Data: data})
	if fault != nil {
		return fmt.Errorf("test call without events: %w", fault)
	}
	return err
}
