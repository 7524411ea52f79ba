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
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxSpares is how many guests are kept that no seat has: one that was prepared and is
// about to take a seat, and the one that a rollback would bring back.
const maxSpares = 2

// guest is a plugin that was loaded and has its configuration.
type guest struct {
	plugin *plugin.Plugin
	key    string
	data   plugindata.Reader

	// Guarded by the room's mu.
	rehearsed bool // since it was last at work
	calls     int  // that it is in
	left      bool // neither in a seat nor a spare: to be closed after its calls
}

// keyOf tells guests apart that are not interchangeable.
func keyOf(a *core.Activation) string {
	return strings.Join(append([]string{a.SHA256, a.Config, a.OnFailure}, a.Grants...), "\x00")
}

// proposal is an activation that is not in the state yet.
type proposal struct {
	spec     *core.ClusterSpec // that comes with it; nil: none
	warnings []string          // from its trial jobs
}

// ready sees to a rehearsed spare for an activation. It blocks while another is made. One that is only
// proposed must also pass the trial jobs.
func (r *Room) ready(ctx context.Context, view *state.View, a *core.Activation, proposed *proposal) error {
	if !chans.Await(ctx, r.turn) {
		return context.Cause(ctx)
	}
	defer func() { r.turn <- struct{}{} }()
	g := r.takeSpare(keyOf(a))
	if g == nil {
		loaded, err := r.load(ctx, view, a)
		if err != nil {
			return err
		}
		g = &guest{plugin: loaded, key: keyOf(a)}
	}
	g.plugin.Reset()
	err := r.rehearse(ctx, g.plugin)
	switch {
	case err != nil || proposed == nil:
	case g.plugin.Manifest().Kind == abi.KindGate:
		proposed.warnings, err = r.tryRule(ctx, g.plugin, proposed.spec)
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
	g.rehearsed = true
	idle := r.keep(g)
	r.mu.Unlock()
	closeAll(ctx, idle)
	return nil
}

// rehearse returns why a plugin cannot be put to work, or nil.
func (r *Room) rehearse(ctx context.Context, p *plugin.Plugin) error {
	switch p.Manifest().Kind {
	case abi.KindAdmission:
		return rehearseRule(ctx, p, r.Data(p))
	case abi.KindAutomation:
		return rehearseAutomation(ctx, p, r.Data(p))
	case abi.KindGate:
		return rehearseGate(ctx, p, r.Data(p))
	case abi.KindCheck:
		if slices.Contains(p.Manifest().Inputs, abi.InputState) {
			return errors.New("a check keeps its state on each node, so it cannot run on the leader")
		}
		return rehearseCheck(ctx, p, r.Data(p))
	}
	return r.config.Rehearse(ctx, p)
}

// load makes a plugin of the bytes in the state and gives it its configuration.
func (r *Room) load(ctx context.Context, view *state.View, a *core.Activation) (*plugin.Plugin, error) {
	loaded, err := r.open(ctx, view, a)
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

// open makes a plugin of the bytes in the state.
func (r *Room) open(ctx context.Context, view *state.View, a *core.Activation) (*plugin.Plugin, error) {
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

// takeSpare returns the spare with a key, which is none from then on, or nil.
func (r *Room) takeSpare(key string) *guest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pick(func(g *guest) bool { return g.key == key })
}

// pick takes the first such spare out. r.mu is held.
func (r *Room) pick(is func(*guest) bool) *guest {
	at := slices.IndexFunc(r.spares, is)
	if at < 0 {
		return nil
	}
	g := r.spares[at]
	r.spares = slices.Delete(r.spares, at, at+1)
	return g
}

// keep makes a guest the first of the spares and returns those to close. r.mu is held.
func (r *Room) keep(g *guest) (idle []*guest) {
	r.spares = slices.Insert(r.spares, 0, g)
	for len(r.spares) > maxSpares {
		last := len(r.spares) - 1
		gone := r.spares[last]
		r.spares = r.spares[:last]
		gone.left = true
		if gone.calls == 0 {
			idle = append(idle, gone)
		}
	}
	return idle
}

// hold keeps a guest from being closed until the function that it returns is called.
// r.mu is held; it must not be for that function.
func (r *Room) hold(g *guest) (done func()) {
	g.calls++
	return func() {
		r.mu.Lock()
		g.calls--
		gone := g.left && g.calls == 0
		r.mu.Unlock()
		if gone {
			closeAll(context.Background(), []*guest{g})
		}
	}
}

// closeAll closes guests that nobody calls, so that nothing can hold it up.
func closeAll(ctx context.Context, guests []*guest) {
	for _, g := range guests {
		_ = g.plugin.Close(context.WithoutCancel(ctx)) // refuses only when its context ends
	}
}
