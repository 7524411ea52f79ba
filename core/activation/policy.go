package activation

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
)

// Take returns the policy that decides about a partition now, by the newest view, and what to
// call when it has been asked. The policy stays open until then.
func (r *Registry) Take(partition string) (*plugin.Plugin, func()) {
	r.reconcile()
	r.mu.Lock()
	defer r.mu.Unlock()
	if g := r.policyFor(partition); g != nil {
		return g.plugin, r.acquire(g)
	}
	return r.config.Standby[0], func() {}
}

// policyFor returns the guest whose policy decides about a partition: its own, else that of
// the cluster, nil for the standby. r.mu is held.
func (r *Registry) policyFor(partition string) *guest {
	for _, name := range []string{partition, ""} {
		if s := r.slots[slotKey{core.PluginPolicy, name}]; s != nil && s.guest != nil {
			return s.guest
		}
	}
	return nil
}

// Stalled returns the policy that should decide about a partition, if it failed to load and its on_failure lets no other
// decide in its place.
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

// Shadow returns the policy that is to be asked beside the one that decides, by which activation it is, and
// what to call when it has been asked. The policy is nil where there is none.
func (r *Registry) Shadow() (*plugin.Plugin, core.Activation, func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.slots[slotKey{core.PluginPolicy, core.ShadowSlot}]; s != nil && s.guest != nil {
		return s.guest.plugin, s.activation, r.acquire(s.guest)
	}
	return nil, core.Activation{}, func() {}
}

// Deciding returns the policy that decides about the default partition. It is for reading figures: it may be
// closed at any time.
func (r *Registry) Deciding() *plugin.Plugin {
	r.mu.Lock()
	defer r.mu.Unlock()
	if g := r.policyFor(r.config.View().Rules().Default().Name); g != nil {
		return g.plugin
	}
	return r.config.Standby[0]
}

// StandsBy reports whether a policy of this name is outside the state.
func (r *Registry) StandsBy(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.config.Standby, func(p *plugin.Plugin) bool { return p.Manifest().Name == name })
}

// ReplaceStandby puts next in the place of the standby policy old. It closes neither: old may be in a call.
func (r *Registry) ReplaceStandby(old, next *plugin.Plugin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.Index(r.config.Standby, old); i >= 0 {
		r.config.Standby[i] = next
		r.notifyChanged()
	}
}

// PrependStandby makes a policy the first of those outside the state. The room does not close it.
func (r *Registry) PrependStandby(policy *plugin.Plugin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.config.Standby = slices.Insert(r.config.Standby, 0, policy)
	r.notifyChanged()
}
