package activation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// ruleWait is how long a request waits for admission rules to load. Clients retry after that.
const ruleWait = 5 * time.Second

// ErrLoading is the cause of an Unavailable error for a job that arrives before the admission rules have loaded.
var ErrLoading = errors.New("still loading")

// expectation stands for plugins that are not in the state yet, such as those of the controller's configuration.
type expectation struct {
	name  string
	kinds []core.PluginKind
}

// Expect counts plugins of these kinds as loading until done is called, which may be repeated. name is the subject of
// "is still loading" in messages.
func (r *Registry) Expect(name string, kinds ...core.PluginKind) (done func()) {
	e := &expectation{name, kinds}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expected = append(r.expected, e)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.expected = slices.DeleteFunc(r.expected, func(other *expectation) bool { return other == e })
		r.notifyChanged()
	}
}

// Loading names an active plugin of this kind that has neither loaded nor failed to, or returns "". A shadow plugin
// does not count.
func (r *Registry) Loading(kind core.PluginKind) string {
	r.reconcile()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.loadingOf(kind)
}

// loadingOf is Loading as of the last reconcile. r.mu is held.
func (r *Registry) loadingOf(kind core.PluginKind) string {
	for _, e := range r.expected {
		if slices.Contains(e.kinds, kind) {
			return e.name
		}
	}
	for _, slot := range r.loading {
		if slot.Kind == kind && slot.Name != core.ShadowSlot {
			return "plugin " + slot.Active.PluginRef.String()
		}
	}
	return ""
}

// Await returns when no plugin of this kind is loading, or ctx is done. It reports whether one was.
func (r *Registry) Await(ctx context.Context, kind core.PluginKind) (waited bool) {
	for ; ctx.Err() == nil; waited = true {
		view, changed := r.config.View(), r.Changed()
		if r.Loading(kind) == "" {
			break
		}
		select {
		case <-changed:
		case <-view.Changed(): // the plugin may have been deactivated
		case <-ctx.Done():
		}
	}
	return waited
}

// Settle waits until the active policies and admission rules have loaded or failed to, or ctx is done.
func (r *Registry) Settle(ctx context.Context) {
	r.Await(ctx, core.PluginAdmission)
	r.Await(ctx, core.PluginPolicy)
}

// loadOrder ranks the slots to load, lowest first. Clients wait for admission rules, and pending jobs for policies.
func loadOrder(slot *core.PluginSlot) int {
	switch {
	case slot.Name == core.ShadowSlot:
		return 3
	case slot.Kind == core.PluginAdmission:
		return 0
	case slot.Kind == core.PluginPolicy || slot.Kind == core.PluginGate:
		return 1
	}
	return 2
}
