package controller

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	buildTimeout = 15 * time.Minute
	readyPoll    = 50 * time.Millisecond
)

// defaultPolicy is the scheduler's fallback. It runs natively until its WebAssembly module is available. Only plans
// enter the Raft log, so the controllers of one cluster can run it in different ways.
type defaultPolicy struct {
	current  atomic.Pointer[plugin.Plugin]
	buildErr atomic.Pointer[error] // why it stays native
	settled  chan struct{}         // closed when the module is in use, or buildErr is set
	audience *audience
}

func (d *defaultPolicy) policy() followed { return followed{policy{d.current.Load()}, d.audience} }

// Name implements scheduler.Policy.
func (d *defaultPolicy) Name() string { return d.policy().Name() }

// Cycle implements scheduler.Policy.
func (d *defaultPolicy) Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	return d.policy().Cycle(ctx, picture)
}

// Strike implements scheduler.Policy.
func (d *defaultPolicy) Strike(kind string, cause error) { d.policy().Strike(kind, cause) }

// Open implements scheduler.Policy.
func (d *defaultPolicy) Open() bool { return d.policy().Open() }

// warnings returns the status warning for a policy that runs natively.
func (d *defaultPolicy) warnings() []string {
	if !d.current.Load().Native() {
		return nil
	}
	const native = "the default policy " + plugin.DefaultPolicy + " runs natively"
	if err := d.buildErr.Load(); err != nil {
		return []string{native + ", outside the WebAssembly sandbox: " + (*err).Error() +
			"; restart the controller once this is fixed, or use a binary from make or the Debian package"}
	}
	return []string{native + " while its WebAssembly module is being built; no action is needed"}
}

func (c *Controller) shipped() plugin.Shipped {
	return plugin.Shipped{FallbackDir: filepath.Join(c.config.DataDir, "modules")}
}

// openDefaultPolicy starts the default policy as native code, which needs no compilation.
func (c *Controller) openDefaultPolicy() error {
	c.fallback.audience, c.fallback.settled = &c.audience, make(chan struct{})
	native, err := c.plugins.LoadNative(c.limits())
	c.fallback.current.Store(native)
	return err
}

// loadDefaultPolicy replaces the native default policy with its module. Jobs are scheduled meanwhile, and after a
// failure. Modules compile one at a time, so it lets those go first that requests and jobs wait for.
func (c *Controller) loadDefaultPolicy(ctx context.Context) {
	for c.probe.Ready() != probe.OK { // until then, the active plugins are not known
		if !retry.Sleep(ctx, readyPoll) {
			return
		}
	}
	c.room.Settle(ctx)
	err := c.replaceNative(ctx, c.fallback.current.Load())
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		c.fallback.buildErr.Store(&err)
		c.log.Warn("default policy keeps running natively", "plugin", plugin.DefaultPolicy, "error", err)
	}
	close(c.fallback.settled)
}

// AwaitDefaultPolicy waits until the default policy runs as WebAssembly, or returns why it does not.
func (c *Controller) AwaitDefaultPolicy(ctx context.Context) error {
	select {
	case <-c.fallback.settled:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := c.fallback.buildErr.Load(); err != nil {
		return *err
	}
	return nil
}

func (c *Controller) replaceNative(ctx context.Context, native *plugin.Plugin) error {
	ctx, cancel := context.WithTimeout(ctx, buildTimeout)
	defer cancel()
	module, err := c.shipped().Module(ctx, plugin.DefaultPolicy)
	if err != nil {
		return err
	}
	loaded, err := c.load(ctx, "the embedded policy", module)
	if err != nil {
		return err
	}
	// The native policy stays open for a cycle in progress. It holds no resources.
	c.fallback.current.Store(loaded.Plugin)
	c.room.ReplaceStandby(native, loaded.Plugin)
	return nil
}
