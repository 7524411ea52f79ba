package activation

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
)

// Take returns the policy that schedules a partition in the newest view, and a function to call after the cycle. The
// policy stays open until then.
func (r *Registry) Take(partition string) (*plugin.Plugin, func()) {
	r.reconcile()
	r.mu.Lock()
	defer r.mu.Unlock()
	if g := r.policyFor(partition); g != nil {
		return g.plugin, r.acquire(g)
	}
	return r.config.Standby[0], func() {} // the first local policy
}

// policyFor returns the guest that schedules a partition: the partition's own policy, or else the cluster's. Nil means
// the first local policy. r.mu is held.
func (r *Registry) policyFor(partition string) *guest {
	for _, name := range []string{partition, ""} {
		if s := r.slots[slotKey{core.PluginPolicy, name}]; s != nil && s.guest != nil {
			return s.guest
		}
	}
	return nil
}

// Stalled returns the policy that should schedule a partition, if it failed to load and its on_failure forbids a
// fallback.
func (r *Registry) Stalled(partition string) (policy core.PluginRef, stalled bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range []string{partition, ""} {
		switch s := r.slots[slotKey{core.PluginPolicy, name}]; {
		case s == nil:
		case s.failure != nil && s.failure.activation.OnFailure == core.OnFailureWait:
			return s.failure.activation.PluginRef, true
		case s.guest != nil:
			return policy, false
		}
	}
	return policy, false
}

// Shadow returns the shadow policy, its activation, and a function to call after using it. The policy is nil if there
// is none.
func (r *Registry) Shadow() (*plugin.Plugin, core.Activation, func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.slots[slotKey{core.PluginPolicy, core.ShadowSlot}]; s != nil && s.guest != nil {
		return s.guest.plugin, s.activation, r.acquire(s.guest)
	}
	return nil, core.Activation{}, func() {}
}

// Deciding returns the policy of the default partition. Use it only for statistics: it may be closed at any time.
func (r *Registry) Deciding() *plugin.Plugin {
	r.mu.Lock()
	defer r.mu.Unlock()
	if g := r.policyFor(r.config.View().Rules().Default().Name); g != nil {
		return g.plugin
	}
	return r.config.Standby[0]
}

// StandsBy reports whether a local policy has this name.
func (r *Registry) StandsBy(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.config.Standby, func(p *plugin.Plugin) bool { return p.Manifest().Name == name })
}

// ReplaceStandby replaces the local policy old by next. It closes neither, because old may be in a call.
func (r *Registry) ReplaceStandby(old, next *plugin.Plugin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.Index(r.config.Standby, old); i >= 0 {
		r.config.Standby[i] = next
		r.notifyChanged()
	}
}

// PrependStandby makes a policy the first local policy. The registry does not close it.
func (r *Registry) PrependStandby(policy *plugin.Plugin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.config.Standby = slices.Insert(r.config.Standby, 0, policy)
	r.notifyChanged()
}
