package activation

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxSpares is how many guests stay loaded without a slot: one that is about to be activated, and the one that a
// rollback would bring back.
const maxSpares = 2

// guest is a loaded and configured plugin.
type guest struct {
	plugin *plugin.Plugin
	key    string
	data   plugindata.Reader

	// Guarded by the registry's mu.
	tested  bool // it has passed its activation test since it was last active
	calls   int  // borrowers that have not released it yet
	evicted bool // neither in a slot nor a spare: the last borrower closes it
}

// keyOf returns equal keys for activations that can share a guest.
func keyOf(a *core.Activation) string {
	return strings.Join(append([]string{a.SHA256, a.Version, a.Config, a.OnFailure}, a.Grants...), "\x00")
}

// proposal is an activation that has not been written to the log yet.
type proposal struct {
	spec      *core.ClusterSpec // the specification that is applied with it, or nil
	warnings  []string          // from its trial jobs
	wasActive bool              // its slot has had this version before
}

// loadAndTest provides a tested spare for an activation. It blocks while another plugin is being loaded. Only a
// proposed one is tried on the cluster's jobs: whether an active plugin loads must not depend on what users submit.
func (r *Registry) loadAndTest(ctx context.Context, view *state.View, a *core.Activation, proposed *proposal) error {
	resume := watchdog.Pause(ctx) // a request may be compiling, which takes minutes under a CPU quota
	hasToken := chans.Await(ctx, r.loadToken)
	resume()
	if !hasToken {
		return context.Cause(ctx)
	}
	defer func() { r.loadToken <- struct{}{} }()
	g := r.takeSpare(keyOf(a))
	if g == nil {
		loaded, err := r.loadAndConfigure(ctx, view, a)
		if err != nil {
			return err
		}
		g = &guest{plugin: loaded, key: keyOf(a)}
	}
	g.plugin.Reset()
	err := r.selfTest(ctx, g.plugin)
	switch {
	case err != nil || proposed == nil:
	case g.plugin.Manifest().Kind == abi.KindPolicy:
		proposed.warnings, err = r.config.Rehearse(ctx, g.plugin)
	case g.plugin.Manifest().Kind == abi.KindGate:
		proposed.warnings, err = r.tryRule(ctx, g.plugin, proposed)
	default:
		err = r.tryJobs(ctx, view, g.plugin)
	}
	if err != nil {
		closeAll(ctx, []*guest{g})
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return core.Errorf(core.Conflict, "plugin %s failed its activation test: %w", a.PluginRef, err)
	}
	r.mu.Lock()
	g.tested = true
	idle := r.addSpare(g)
	r.mu.Unlock()
	closeAll(ctx, idle)
	return nil
}

// selfTest calls a plugin with a synthetic input. Its error says why the plugin cannot be activated. A policy has
// none, because it may rely on the site's nodes.
func (r *Registry) selfTest(ctx context.Context, p *plugin.Plugin) error {
	switch p.Manifest().Kind {
	case abi.KindAdmission:
		return testAdmissionRule(ctx, p, r.Data(p))
	case abi.KindAutomation:
		return testAutomation(ctx, p, r.Data(p))
	case abi.KindGate:
		return testGate(ctx, p, r.Data(p))
	case abi.KindCheck:
		if slices.Contains(p.Manifest().Inputs, abi.InputState) {
			return errors.New("a check keeps its state on each node, so it cannot run on the leader")
		}
		return testCheck(ctx, p, r.Data(p))
	}
	return nil
}

// loadAndConfigure compiles an activation's module and applies its configuration.
func (r *Registry) loadAndConfigure(ctx context.Context, view *state.View, a *core.Activation) (*plugin.Plugin, error) {
	loaded, err := r.compile(ctx, view, a)
	if err != nil {
		return nil, err
	}
	if err := requireCommands(loaded, a); err != nil {
		closeAll(ctx, []*guest{{plugin: loaded}})
		return nil, err
	}
	if err := loaded.Configure(ctx, settingsOf(a)); err != nil {
		closeAll(ctx, []*guest{{plugin: loaded}})
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	return loaded, nil
}

func settingsOf(a *core.Activation) plugin.Settings {
	return plugin.Settings{Config: json.RawMessage(a.Config), Grants: a.Grants, OnFailure: a.OnFailure}
}

// compile verifies an activation's module, which the state stores, and loads it into the host.
func (r *Registry) compile(ctx context.Context, view *state.View, a *core.Activation) (*plugin.Plugin, error) {
	module, err := unpack(view, a)
	if err != nil {
		return nil, err
	}
	signature := ""
	if p := view.Plugin(a.PluginRef); p != nil {
		signature = p.Signature
	}
	if err := r.config.Host.Verify(ctx, r.config.Trusted, module, signature); err != nil {
		return nil, core.Errorf(core.KindOf(err), "plugin %s: %w", a.PluginRef, err)
	}
	loaded, err := r.config.Host.Load(ctx, a.PluginRef.String(), module, r.config.Limits)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	if loaded.SHA256() != a.SHA256 {
		closeAll(ctx, []*guest{{plugin: loaded}})
		return nil, core.Errorf(core.Internal, "checksum mismatch in the stored module of plugin %s: install it again under another version", a.PluginRef)
	}
	loaded.SetVersion(a.Version)
	return loaded, nil
}

// unpack returns the module of an activation.
func unpack(view *state.View, a *core.Activation) ([]byte, error) {
	packed := view.PackedModule(a.SHA256)
	if packed == nil {
		return nil, core.Errorf(core.NotFound, "plugin %s is not installed: see rowel plugin list", a.PluginRef)
	}
	module, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), core.MaxPluginBytes+1))
	if err != nil {
		return nil, fmt.Errorf("unpack plugin %s: %w", a.PluginRef, err)
	}
	return module, nil
}

// takeSpare removes and returns the spare with a key, or returns nil.
func (r *Registry) takeSpare(key string) *guest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.removeSpare(func(g *guest) bool { return g.key == key })
}

// removeSpare removes and returns the first spare that matches, or returns nil. r.mu is held.
func (r *Registry) removeSpare(is func(*guest) bool) *guest {
	at := slices.IndexFunc(r.spares, is)
	if at < 0 {
		return nil
	}
	g := r.spares[at]
	r.spares = slices.Delete(r.spares, at, at+1)
	return g
}

// addSpare makes a guest the first spare, and returns the evicted guests that the caller must close. r.mu is held.
func (r *Registry) addSpare(g *guest) (idle []*guest) {
	r.spares = slices.Insert(r.spares, 0, g)
	for len(r.spares) > maxSpares {
		last := len(r.spares) - 1
		gone := r.spares[last]
		r.spares = r.spares[:last]
		gone.evicted = true
		if gone.calls == 0 {
			idle = append(idle, gone)
		}
	}
	return idle
}

// acquire keeps a guest open until the returned function is called. r.mu is held for acquire, and must not be held for
// that function.
func (r *Registry) acquire(g *guest) (done func()) {
	g.calls++
	return func() {
		r.mu.Lock()
		g.calls--
		gone := g.evicted && g.calls == 0
		r.mu.Unlock()
		if gone {
			closeAll(context.Background(), []*guest{g})
		}
	}
}

// closeAll closes guests that have no borrower, so it does not block.
func closeAll(ctx context.Context, guests []*guest) {
	for _, g := range guests {
		_ = g.plugin.Close(context.WithoutCancel(ctx)) // refuses only when its context ends
	}
}
