package activation

import (
	"context"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/topology"
)

// Prepare loads, configures and tests the plugin that a command would activate, so that it is ready when the command is
// applied. After an error the command must not be proposed. Active plugins are not affected.
func (r *Registry) Prepare(ctx context.Context, c core.ActivatePlugin) error {
	_, err := r.PrepareFor(ctx, c, nil)
	return err
}

// PrepareFor is Prepare for a command that comes with a specification, unless that is nil. It also returns the failures
// that are no reason to refuse the command.
func (r *Registry) PrepareFor(ctx context.Context, c core.ActivatePlugin, spec *core.ClusterSpec) (warnings []string, _ error) {
	proposed := &proposal{spec: spec}
	err := r.prepareProposal(ctx, c, proposed)
	subject := "rule " + c.Plugin.Name
	if p := r.config.View().Plugin(c.Plugin); p != nil && p.Kind == core.PluginPolicy {
		subject = "policy " + c.Plugin.String()
	}
	for i, warning := range proposed.warnings {
		r.log.Warn("plugin fails for some trial jobs",
			"plugin", c.Plugin.Name, "plugin_version", c.Plugin.Version, "error", warning)
		proposed.warnings[i] = subject + ": " + warning
	}
	return proposed.warnings, err
}

func (r *Registry) prepareProposal(ctx context.Context, c core.ActivatePlugin, proposed *proposal) error {
	view := r.config.View()
	p := view.Plugin(c.Plugin)
	if p == nil {
		return core.Errorf(core.NotFound, "plugin %.80s is not installed: see rowel plugin list", c.Plugin)
	}
	if err := c.Validate(); err != nil {
		return err
	}
	if err := c.Fits(p); err != nil {
		return err
	}
	if err := topology.CheckSettings(p, c.Config); err != nil {
		return err
	}
	if err := requireGrants(p, c.Grants); err != nil {
		return err
	}
	if c.Partition != "" && c.Partition != core.ShadowSlot {
		if _, err := view.Rules().Partition(c.Partition); err != nil {
			return err
		}
	}
	a := &core.Activation{
		PluginRef: c.Plugin, SHA256: p.SHA256, Config: c.Config, Grants: c.Grants, Routine: c.Routine, OnFailure: c.OnFailure,
	}
	if !runsOnControllers(p.Kind, a) {
		return r.testAgentCheck(ctx, view, a)
	}
	kind, name := c.Slot(p)
	if r.hasGuest(slotKey{kind, name}, keyOf(a)) {
		return nil
	}
	if slot := view.PluginSlot(kind, name); slot != nil {
		isSame := func(earlier core.Activation) bool { return earlier.PluginRef == c.Plugin }
		proposed.wasActive = slices.ContainsFunc(slot.Before, isSame)
	}
	return r.loadAndTest(ctx, view, a, proposed)
}

// requireGrants names all grants that a plugin requests and is not given.
func requireGrants(p *core.Plugin, given []string) error {
	missing := slices.DeleteFunc(slices.Clone(p.Grants), func(grant string) bool { return slices.Contains(given, grant) })
	if len(missing) == 0 {
		return nil
	}
	return core.Errorf(core.Invalid, "missing grants for plugin %s: add --grant %s (in a specification, to its grants)",
		p.Ref(), strings.Join(missing, " --grant "))
}

// hasGuest reports whether a slot's guest has this key.
func (r *Registry) hasGuest(at slotKey, key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.slots[at]
	return s != nil && s.guest != nil && s.guest.key == key
}
